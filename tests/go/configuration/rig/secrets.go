// SPDX-License-Identifier: Apache-2.0

package rig

import (
	"encoding/base64"
	"path/filepath"
	"strings"
	"testing"
)

// Marker begins each secret of the tests. No output and no file of a member may have it.
const Marker = "made-up-Qx7-"

// Identities makes NAME and NAME.pub for each name with the program age, and returns their folder.
func Identities(t testing.TB, names ...string) string {
	folder := t.TempDir()
	Shell(t, folder, `for name in $NAMES; do age-keygen -o $name; age-keygen -y $name >$name.pub; done; cat *.pub >all.pub`,
		"NAMES="+strings.Join(names, " "))
	return folder + "/"
}

// Aged seals with the program age, for one of the Identities.
func Aged(t testing.TB, plain, identity string, flags ...string) string {
	folder := Folder(t, Files{"plain": plain})
	Shell(t, folder, "age -o sealed -R "+identity+".pub "+strings.Join(flags, " ")+" plain")
	return FilesIn(t, folder)["sealed"]
}

// Piping runs datumctl with this input. It must end with the code.
func (r *Rig) Piping(input string, code int, arguments ...string) string {
	r.Helper()
	datumctl := r.datumctl()
	datumctl.Input = input
	return datumctl.Exits(r, code, arguments...)
}

// HasNoSecret also looks for the Marker in base64.
func HasNoSecret(t testing.TB, what, text string) {
	t.Helper()
	forms := []string{Marker}
	for skipped := range 3 {
		forms = append(forms, base64.StdEncoding.EncodeToString([]byte(Marker[skipped:skipped+9])))
	}
	for _, form := range forms {
		if at := strings.Index(text, form); at >= 0 {
			t.Fatalf("%s has a secret: %.200q", what, text[max(0, at-80):])
		}
	}
}

// FoldersHaveNoSecret needs folders that do not change.
func FoldersHaveNoSecret(t testing.TB, folders ...string) {
	t.Helper()
	for _, folder := range folders {
		files := FilesIn(t, filepath.Clean(folder))
		if len(files) == 0 {
			t.Fatalf("%s has no files", folder)
		}
		for name, content := range files {
			HasNoSecret(t, filepath.Join(folder, name), content)
		}
	}
}
