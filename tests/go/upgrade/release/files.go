// SPDX-License-Identifier: Apache-2.0

package release

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"datum.dev/tests/launcher"
)

// EachFile calls `visit` for everything in the data directory. A directory has no content.
func EachFile(member *launcher.Member, visit func(path string, content []byte)) error {
	return filepath.WalkDir(member.DataDir(), func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && !entry.IsDir() {
			content, err = os.ReadFile(path)
		}
		visit(path, content)
		return err
	})
}

// HashFiles returns the SHA-256 of everything in the data directory, by path.
func HashFiles(member *launcher.Member) (map[string]string, error) {
	hashes := map[string]string{}
	err := EachFile(member, func(path string, content []byte) {
		hashes[path] = fmt.Sprintf("%x", sha256.Sum256(content))
	})
	return hashes, err
}
