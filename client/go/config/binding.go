// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"
)

// A Binding has the last good value that was read from the views of a Config.
type Binding[T any] struct {
	value atomic.Pointer[T]
	use   use
}

// Get returns the last good value, or the zero value if there was none yet. Do not change what it
// points to.
func (b *Binding[T]) Get() (value T) {
	b.use.noteGet()
	if good := b.value.Load(); good != nil {
		value = *good
	}
	return value
}

// Bind calls read with the present view and with each later one. To keep several keys consistent,
// read them into one struct. If read fails or panics, the binding keeps its value and calls
// Options.OnError. The binding calls onChange with the first good value, and with each later value
// that differs from the last. onChange may be nil.
//
// If read refuses the present view, the binding begins with the view of the cache file. If that
// fails too, Bind returns the error of the present view. The binding works nevertheless.
func Bind[T any](c *Config, read func(*View) (T, error), onChange func(T)) (*Binding[T], error) {
	binding := &Binding[T]{}
	set := func(value *T) {
		before := binding.value.Swap(value)
		if onChange != nil && (before == nil || !reflect.DeepEqual(*before, *value)) {
			onChange(*value)
		}
	}
	// The last good value without a trial.
	var good *T
	var ownReads *reads
	if onChange == nil {
		ownReads = &binding.use.reads
		c.reporter.reads.uses.Store(&binding.use, true)
	}
	var rollout int64
	update := func(view *View) error {
		bound := *view
		bound.isBound, bound.ownReads = true, ownReads
		value, err := recovering(read, &bound)
		if err == nil && view.rollout == 0 {
			good = &value
		}
		if err == nil {
			set(&value)
		} else if good == nil {
			binding.value.Store(nil)
		} else if good != binding.value.Load() {
			set(good)
		}
		if view.rollout != rollout && view.rollout != 0 && c.trial != nil {
			binding.use.beginTrial(c.trial)
		}
		rollout = view.rollout
		return c.secrets.mask(err)
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	// This is deferred, so that no report goes out before this binding has accepted or refused.
	defer c.reporter.noteBinding()
	last := update(c.View())
	if last != nil && c.View().rollout != 0 {
		c.failTrial(last)
		last = update(c.View())
	}
	c.bindings = append(c.bindings, func(view *View) error {
		// A binding without a good value skips the trial, because it could not return from it.
		if view.rollout != 0 && good == nil && last != nil {
			c.reporter.reads.untried.Store("a binding without a good value", false)
			last = update(c.stored.Load())
			return nil
		}
		err := update(view)
		// A change of another key must not report the same value again.
		if err != nil && (last == nil || last.Error() != err.Error()) {
			c.options.OnError(err)
		}
		last = err
		return err
	})
	if last == nil {
		return binding, nil
	}
	c.unsaved, c.refusal = nil, errors.Join(c.refusal, last)
	c.reporter.judge(c.View(), c.refusal)
	found, err := c.cache.fallBack(func(view *View) bool {
		c.reporter.noteView(view)
		return update(view) == nil
	})
	if err != nil {
		c.options.OnError(err)
	}
	if !found {
		return binding, last
	}
	c.options.OnError(last)
	return binding, nil
}

// Getters such as koanf's MustInt panic at a missing key.
func recovering[T any](read func(*View) (T, error), view *View) (value T, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("config: reading the settings has panicked: %v", cause)
		}
	}()
	return read(view)
}

// BindKey is Bind for one key, which View.Decode reads.
func BindKey[T any](c *Config, name string, onChange func(T)) (*Binding[T], error) {
	return Bind(c, func(view *View) (T, error) {
		var value T
		err := view.Decode(name, &value)
		return value, err
	}, onChange)
}
