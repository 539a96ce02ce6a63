// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"
)

// A cache has the views with which an application can start.
//
// An application may bind long after Open, and so refuse a view that is saved already. Therefore the
// view of the last run is kept in a second file when this run replaces it.
type cache struct {
	options *Options
	secrets *secrets

	mutex       sync.Mutex
	hasReplaced bool
}

// Bytes become base64. The Java library has the same format.
type cacheFile struct {
	Prefix   []byte      `json:"prefix"`
	Revision int64       `json:"revision"`
	Keys     []cachedKey `json:"keys"`
}

type cachedKey struct {
	Name  []byte `json:"name"`
	Value []byte `json:"value"`
}

func (c *cache) previousFile() string { return c.options.CacheFile + ".previous" }

// read returns nil if there is no such file.
func (c *cache) read(path string) (*View, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var saved cacheFile
	if err == nil {
		err = json.Unmarshal(content, &saved)
	}
	if err == nil && (saved.Revision == 0 || string(saved.Prefix) != c.options.Prefix) {
		err = errors.New("it has no view of this prefix")
	}
	if err != nil {
		return nil, fmt.Errorf("config: cannot use the cache file %s: %w", path, err)
	}
	view := &View{values: map[string]string{}, revision: saved.Revision, stale: true, strict: c.options.Strict, secrets: c.secrets}
	for _, key := range saved.Keys {
		view.values[string(key.Name)] = string(key.Value)
	}
	return view, nil
}

// After a crash, the file is the old or the new one.
func (c *cache) write(path string, view *View) error {
	saved := cacheFile{Prefix: []byte(c.options.Prefix), Revision: view.revision, Keys: []cachedKey{}}
	for name, value := range view.values {
		saved.Keys = append(saved.Keys, cachedKey{[]byte(name), []byte(value)})
	}
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.tmp")
	if err == nil {
		defer os.Remove(file.Name())
		err = errors.Join(json.NewEncoder(file).Encode(saved), file.Sync(), file.Close())
	}
	if err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return fmt.Errorf("config: cannot write the cache file %s: %w", path, err)
	}
	return nil
}

func (c *cache) newest() (*View, error) { return c.read(c.options.CacheFile) }

func (c *cache) save(view *View) error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if !c.hasReplaced {
		// A file that cannot be read has nothing to keep.
		if old, _ := c.newest(); old != nil && !maps.Equal(old.values, view.values) {
			if err := c.write(c.previousFile(), old); err != nil {
				return err
			}
			c.hasReplaced = true
		}
	}
	return c.write(c.options.CacheFile, view)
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
	if err := c.write(c.options.CacheFile, previous); err != nil {
		return true, err
	}
	c.hasReplaced = false
	// Keep the refused view too, because another binding may accept only that one.
	return true, c.write(c.previousFile(), newest)
}
