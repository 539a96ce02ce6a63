// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"io/fs"
	"maps"
	"sync"
)

// A cache has the views with which an application can start.
//
// An application may bind long after Open, and so refuse a view that is saved already. Therefore the
// view of the last run is kept in a second file when this run replaces it.
type cache struct {
	options *Options

	mutex       sync.Mutex
	hasReplaced bool
}

func (c *cache) previousFile() string { return c.options.CacheFile + ".previous" }

// read returns nil if there is no such file.
func (c *cache) read(path string) (*View, error) {
	view, err := readCacheFile(path, c.options.Prefix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		view.strict = c.options.Strict
	}
	return view, err
}

func (c *cache) newest() (*View, error) { return c.read(c.options.CacheFile) }

func (c *cache) save(view *View) error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if !c.hasReplaced {
		// A file that cannot be read has nothing to keep.
		if old, _ := c.newest(); old != nil && !maps.Equal(old.values, view.values) {
			if err := writeCacheFile(c.previousFile(), c.options.Prefix, old); err != nil {
				return err
			}
			c.hasReplaced = true
		}
	}
	return writeCacheFile(c.options.CacheFile, c.options.Prefix, view)
}

// fallBack offers the saved views, and leaves the one that is accepted in the cache file.
func (c *cache) fallBack(accepts func(*View) bool) (bool, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	newest, err := c.newest()
	if newest == nil || accepts(newest) {
		return newest != nil, err
	}
	previous, err := c.read(c.previousFile())
	if previous == nil || !accepts(previous) {
		return false, err
	}
	if err := writeCacheFile(c.options.CacheFile, c.options.Prefix, previous); err != nil {
		return true, err
	}
	c.hasReplaced = false
	// Keep the refused view too, because another binding may accept only that one.
	return true, writeCacheFile(c.previousFile(), c.options.Prefix, newest)
}
