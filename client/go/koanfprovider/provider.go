// SPDX-License-Identifier: Apache-2.0

// Package koanfprovider gives the keys of a prefix to koanf. Its types have the methods of
// koanf.Provider, so this module need not require koanf. README.md has an example.
package koanfprovider

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"datum.dev/client/go/config"
)

// Keys provides some keys of one view. Load it in the function that config.Bind calls, so that your
// own checks decide whether a revision is accepted.
type Keys struct {
	view  *config.View
	names []string
}

// Of provides the keys with these names. Each must exist, and later ones override earlier ones.
func Of(view *config.View, names ...string) Keys { return Keys{view, names} }

// Read merges the values, as config.View.Decode reads them. koanf calls it if it has no parser.
func (k Keys) Read() (map[string]any, error) {
	if len(k.names) == 0 {
		return nil, errors.New("koanfprovider: no key is named")
	}
	all := map[string]any{}
	for _, name := range k.names {
		var one map[string]any
		err := k.view.Decode(name, &one)
		if err == nil && strings.HasSuffix(strings.ToLower(name), ".properties") {
			one, err = nested(name, one)
		}
		if err != nil {
			return nil, err
		}
		layOver(all, one)
	}
	return all, nil
}

// ReadBytes returns the value of the only key, for a parser of koanf.
func (k Keys) ReadBytes() ([]byte, error) {
	if len(k.names) != 1 {
		return nil, fmt.Errorf("koanfprovider: a parser reads one key, not %d", len(k.names))
	}
	var value []byte
	err := k.view.Decode(k.names[0], &value)
	return value, err
}

func merge(into, from map[string]any) {
	for name, value := range from {
		lower, _ := into[name].(map[string]any)
		if upper, isMap := value.(map[string]any); isMap && lower != nil {
			merge(lower, upper)
		} else {
			into[name] = value
		}
	}
}

func layOver(earlier, later map[string]any) {
	later, _ = withTextKeys(later).(map[string]any)
	// koanf takes "a.b" and b inside a for one name, and would pick either by chance.
	values := map[string]any{}
	visitLeaves(later, "", func(level map[string]any, key, path string) { values[path] = level[key] })
	visitLeaves(earlier, "", func(level map[string]any, key, path string) {
		if value, found := values[path]; found {
			level[key] = value
		}
	})
	merge(earlier, later)
}

func visitLeaves(level map[string]any, prefix string, visit func(level map[string]any, key, path string)) {
	for key, value := range level {
		if inner, isMap := value.(map[string]any); isMap {
			visitLeaves(inner, prefix+key+".", visit)
		} else {
			visit(level, key, prefix+key)
		}
	}
}

// YAML has keys such as 404. koanf makes texts of them before it merges.
func withTextKeys(value any) any {
	all := map[string]any{}
	switch entries := value.(type) {
	case map[any]any:
		for key, part := range entries {
			all[fmt.Sprint(key)] = withTextKeys(part)
		}
	case map[string]any:
		for key, part := range entries {
			all[key] = withTextKeys(part)
		}
	default:
		return value
	}
	return all
}

// nested divides the keys of a .properties file at their dots.
func nested(name string, flat map[string]any) (map[string]any, error) {
	all := map[string]any{}
	for _, key := range slices.Sorted(maps.Keys(flat)) {
		level, parts := all, strings.Split(key, ".")
		for _, part := range parts[:len(parts)-1] {
			if level[part] == nil {
				level[part] = map[string]any{}
			}
			if level, _ = level[part].(map[string]any); level == nil {
				return nil, fmt.Errorf("koanfprovider: %q: in %s, %s has both a value and parts", name, key, part)
			}
		}
		level[parts[len(parts)-1]] = flat[key]
	}
	return all, nil
}

// A Parser is one of koanf's, such as that for TOML.
type Parser interface {
	Unmarshal([]byte) (map[string]any, error)
}

// Live provides the last view in which its keys could be read. It refuses only bad syntax and missing
// keys, because koanf's callback cannot return an error.
type Live struct {
	good     atomic.Pointer[Keys]
	callback atomic.Pointer[func(event any, err error)]
	telling  sync.Mutex
	// The first good view counts as a change.
	changes, changesRead atomic.Int64
	// Its Get tells a rollout that the application has loaded the keys.
	loads *config.Binding[bool]
}

// Follow is like Of, for each view of the Config. The error is that of config.Bind. It cannot check
// the syntax of a key with the ending of another format, such as .toml. FollowParsed can.
func Follow(c *config.Config, names ...string) (*Live, error) {
	return follow(c, names, func(keys Keys) (any, error) {
		if content, err := keys.ReadBytes(); err == nil && isForeign(names[0], content) {
			return content, nil
		}
		return keys.Read()
	})
}

var (
	foreignEnding = regexp.MustCompile(`(?i)\.(toml|hcl|tf|ini|xml|kdl|hjson|huml|nt)$`)
	assignment    = regexp.MustCompile(`(?m)^(export +)?[\w.-]+ *=`)
)

// A key of YAML may be named like an environment, such as prod.env.
func isForeign(name string, content []byte) bool {
	return foreignEnding.MatchString(name) || strings.HasSuffix(name, ".env") && assignment.Match(content)
}

// FollowParsed is Follow for one key, and refuses what the parser cannot read.
func FollowParsed(c *config.Config, name string, parser Parser) (*Live, error) {
	return follow(c, []string{name}, func(keys Keys) (any, error) {
		content, err := keys.ReadBytes()
		if err != nil {
			return nil, err
		}
		return parser.Unmarshal(content)
	})
}

func follow(c *config.Config, names []string, read func(Keys) (any, error)) (*Live, error) {
	live := &Live{}
	// This reader refuses nothing.
	live.loads, _ = config.Bind(c, func(view *config.View) (bool, error) {
		for _, name := range names {
			view.Get(name)
		}
		return true, nil
	}, nil)
	// The last good keys without a trial.
	var stored *Keys
	var last any
	_, err := config.Bind(c, func(view *config.View) (any, error) {
		keys := Of(view, names...)
		values, err := read(keys)
		if view.Rollout() == 0 && (err == nil || stored == nil) {
			stored = &keys
		}
		if err == nil || stored == nil {
			live.good.Store(&keys)
		} else {
			live.good.Store(stored)
		}
		// Without a change, nobody is asked to load.
		if err == nil && live.changesRead.Load() == live.changes.Load() && reflect.DeepEqual(values, last) {
			live.loads.Get()
		}
		return values, err
	}, func(values any) {
		last = values
		live.changes.Add(1)
		live.tell()
	})
	return live, err
}

func (l *Live) tell() {
	l.telling.Lock()
	defer l.telling.Unlock()
	if callback := l.callback.Load(); callback != nil {
		(*callback)(nil, nil)
	}
}

func (l *Live) keys() *Keys {
	l.loads.Get()
	l.changesRead.Store(l.changes.Load())
	return l.good.Load()
}

// Read is Keys.Read for the last good view.
func (l *Live) Read() (map[string]any, error) { return l.keys().Read() }

// ReadBytes is Keys.ReadBytes for the last good view.
func (l *Live) ReadBytes() ([]byte, error) { return l.keys().ReadBytes() }

// Watch sets the function that is called after each good change, also after one that has come since
// the last Load. Errors go to config.Options.OnError.
func (l *Live) Watch(callback func(event any, err error)) error {
	l.callback.Store(&callback)
	if read := l.changesRead.Load(); read != 0 && read != l.changes.Load() {
		// The caller may hold a lock that the callback takes.
		go l.tell()
	}
	return nil
}
