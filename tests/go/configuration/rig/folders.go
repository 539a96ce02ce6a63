// SPDX-License-Identifier: Apache-2.0

package rig

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"datum.dev/tests/must"
)

func RandomBytes(random *rand.Rand, size int) string {
	content := make([]byte, size)
	for i := range content {
		content[i] = byte(random.Uint32())
	}
	return string(content)
}

func ManyFiles(count, size int) map[string]string {
	random := rand.New(rand.NewPCG(3, 3))
	files := map[string]string{}
	for i := range count {
		files[fmt.Sprintf("service-%d/%d.conf", i/100, i)] = RandomBytes(random, size)
	}
	return files
}

// Contents by name.
type Files = map[string]string

// Folder writes the files to a new folder.
func Folder(t testing.TB, files map[string]string) string {
	root := t.TempDir()
	for name, content := range files {
		must.Succeed(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		must.Succeed(t, os.WriteFile(filepath.Join(root, name), []byte(content), 0o644))
	}
	return root
}

func FilesIn(t testing.TB, root string) map[string]string {
	files := map[string]string{}
	must.Succeed(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		files[path[len(root)+1:]] = string(content)
		return err
	}))
	return files
}

func (r *Rig) FolderHolds(link string, want Files) {
	r.Helper()
	if got := FilesIn(r, must.Return[string](r)(filepath.EvalSymlinks(link))); !maps.Equal(got, want) {
		r.Fatalf("%s has %q, want %q", link, got, want)
	}
}
