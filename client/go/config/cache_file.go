// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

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

func readCacheFile(path, prefix string) (*View, error) {
	var saved cacheFile
	content, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(content, &saved)
	}
	if err == nil && (saved.Revision == 0 || string(saved.Prefix) != prefix) {
		err = errors.New("it has no view of this prefix")
	}
	if err != nil {
		return nil, fmt.Errorf("config: cannot use the cache file %s: %w", path, err)
	}
	view := &View{values: map[string]string{}, revision: saved.Revision, stale: true}
	for _, key := range saved.Keys {
		view.values[string(key.Name)] = string(key.Value)
	}
	return view, nil
}

// After a crash, the file is the old or the new one.
func writeCacheFile(path, prefix string, view *View) error {
	saved := cacheFile{Prefix: []byte(prefix), Revision: view.revision, Keys: []cachedKey{}}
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
