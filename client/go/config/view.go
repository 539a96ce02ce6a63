// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// ErrMissing is the cause if Decode is asked for a key that does not exist.
var ErrMissing = errors.New("the key does not exist")

// A View has the keys of the prefix at one revision. It never changes.
type View struct {
	values   map[string]string
	revision int64
	stale    bool
	strict   bool
	rollout  int64
	reads    *reads
	secrets  *secrets
	// A binding has got this view.
	isBound bool
	// The reads of that binding, if it has no callback.
	ownReads *reads
}

// Revision is a revision of the store at which the keys had these values, apart from a trial.
func (v *View) Revision() int64 { return v.revision }

// Rollout is the id of the rollout whose values lie over the stored keys, or 0. Do not save them.
func (v *View) Rollout() int64 { return v.rollout }

// Stale is true while no cluster in charge answers, also if the view is from a standby. There may be
// newer values then.
func (v *View) Stale() bool { return v.stale }

// Names returns the keys without the prefix, sorted.
func (v *View) Names() []string {
	v.reads.noteAll(v)
	return slices.Sorted(maps.Keys(v.values))
}

// Get returns the bytes of a value, and whether its key exists.
func (v *View) Get(name string) (string, bool) {
	v.reads.note(name, v)
	value, exists := v.values[name]
	return value, exists
}

// Decode stores a value in what target points to. A *string or *[]byte gets its bytes. Otherwise a
// name that ends in .json or .properties has that format, and others are YAML. JSON goes by the tags
// of encoding/json, and the others by those of go.yaml.in/yaml/v3. If target has a method
// Validate() error, that must pass too. YAML with several documents needs DecodeAll.
func (v *View) Decode(name string, target any) error {
	return v.read(name, func(value string) error {
		switch raw := target.(type) {
		case *string:
			*raw = value
			return nil
		case *[]byte:
			*raw = []byte(value)
			return nil
		}
		r := reading{name: name, strict: v.strict}
		documents, err := r.parse(value)
		if err != nil {
			return err
		}
		if len(documents) > 1 {
			flaw := fmt.Errorf("it has %d documents, which only DecodeAll reads", len(documents))
			if !firstSaysAll(documents, reflect.TypeOf(target)) || r.tolerate(flaw) != nil {
				return flaw
			}
		}
		return store(documents[0], target)
	})
}

// DecodeAll is like View.Decode for each document of a value. It leaves out empty ones.
func DecodeAll[T any](view *View, name string) ([]T, error) {
	var all []T
	err := view.read(name, func(value string) error {
		documents, err := reading{name: name, strict: view.strict, takesSeveral: true}.parse(value)
		all = make([]T, len(documents))
		for i, document := range documents {
			if err := store(document, &all[i]); err != nil {
				return fmt.Errorf("document %d: %w", i+1, err)
			}
		}
		return err
	})
	return all, err
}

func (v *View) read(name string, use func(value string) error) error {
	err := ErrMissing
	if value, exists := v.Get(name); exists {
		err = use(value)
	}
	if err != nil {
		return fmt.Errorf("config: %q: %w", name, err)
	}
	return nil
}

func store(from document, target any) error {
	if target == nil {
		return errors.New("the target is nil")
	}
	err := from(target)
	// BindKey[*T] gives a pointer to a pointer.
	if outer := reflect.Indirect(reflect.ValueOf(target)); outer.Kind() == reflect.Pointer && !outer.IsNil() {
		target = outer.Interface()
	}
	if validator, has := target.(interface{ Validate() error }); has && err == nil {
		return validator.Validate()
	}
	return err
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
