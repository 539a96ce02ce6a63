// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// ErrMissing is the cause if Decode is asked for a key that does not exist.
var ErrMissing = errors.New("the key does not exist")

// A View has the keys of the prefix at one revision. It never changes.
type View struct {
	values   map[string]string
	revision int64
	stale    bool
}

// Revision is a revision of the store at which the keys had these values.
func (v *View) Revision() int64 { return v.revision }

// Stale is true while no member answers. The cluster may have newer values then.
func (v *View) Stale() bool { return v.stale }

// Names returns the keys without the prefix, sorted.
func (v *View) Names() []string { return slices.Sorted(maps.Keys(v.values)) }

// Get returns the bytes of a value, and whether its key exists.
func (v *View) Get(name string) (string, bool) {
	value, exists := v.values[name]
	return value, exists
}

// Decode stores a value in what target points to. A *string or *[]byte gets its bytes. Otherwise
// encoding/json reads the value if the name ends in .json, and go.yaml.in/yaml/v3 reads all others.
// If target has a method Validate() error, that must pass too.
func (v *View) Decode(name string, target any) error {
	err := ErrMissing
	if value, exists := v.values[name]; exists {
		err = decode(name, value, target)
	}
	if validator, has := target.(interface{ Validate() error }); has && err == nil {
		err = validator.Validate()
	}
	if err != nil {
		return fmt.Errorf("config: %q: %w", name, err)
	}
	return nil
}

func decode(name, value string, target any) error {
	switch raw := target.(type) {
	case *string:
		*raw = value
		return nil
	case *[]byte:
		*raw = []byte(value)
		return nil
	}
	text := []byte(strings.TrimPrefix(value, "\ufeff"))
	unmarshal := yaml.Unmarshal
	if strings.HasSuffix(strings.ToLower(name), ".json") {
		unmarshal = json.Unmarshal
	}
	// Both libraries would leave the target at its zero value.
	var plain any
	if unmarshal(text, &plain) == nil && plain == nil {
		return errors.New("the value is empty")
	}
	return unmarshal(text, target)
}

// differences returns the names whose values are not the same in both, sorted.
func differences(before, after map[string]string) []string {
	var names []string
	for name, value := range after {
		if old, existed := before[name]; !existed || old != value {
			names = append(names, name)
		}
	}
	for name := range before {
		if _, exists := after[name]; !exists {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
