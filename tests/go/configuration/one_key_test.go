// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"fmt"
	"os"
	"path"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
)

func TestLsListsOneFolderAcrossPages(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	many := rig.Files{}
	for i := range 1100 {
		many[fmt.Sprint(i)] = "v"
	}
	r.Ctl("apply", rig.Folder(t, many), "--prefix=/shop/many/")
	r.Write("/shop/a", "1", "/shop/a/b", "2", "/shop/z\n", "3", "/shop-eu/a", "4", "plain", "5")
	for line, want := range map[string]string{
		"ls":               "/shop-eu/\n/shop/\nplain",
		"ls /shop":         "/shop/a\n/shop/a/\n/shop/many/\n/shop/z\\n",
		"ls /shop/a":       "/shop/a\n/shop/a/b",
		"ls plain -w json": `["cGxhaW4="]`,
	} {
		if got := strings.TrimSpace(r.Ctl(strings.Fields(line)...)); got != want {
			t.Errorf("%s: %q", line, got)
		}
	}
	if count := len(strings.Fields(r.Ctl("ls", "-r", "/shop/"))); count != 1103 {
		t.Errorf("ls -r lists %d keys", count)
	}
	r.Has(r.Says(1, "ls", "shop", "--strict"), `some have "/shop/"`)
}

func TestEditLosesNeitherTheTextNorAnotherWrite(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/a.json", "1")
	other := strings.Join(r.Command("put", "/a.json", "3").Args, " ")
	for _, each := range []struct{ editor, says, value, kept string }{
		{"true", "Nothing was written", "1", ""},
		{"false", "exited with 1", "1", ""},
		{"kill -INT $PPID $$; echo 2 >", "Written as revision", "2", ""},
		{"echo { >", "not valid JSON", "2", "{\n"},
		{`swap() { echo 5 >"$1.swp"; false; }; swap`, "has left files", "2", "5\n"},
		{other + "; echo 4 >", "keys have changed", "3", "4\n"},
	} {
		temporary := t.TempDir()
		command := r.Command("edit", "/a.json")
		command.Env = append(os.Environ(), "VISUAL="+each.editor, "TMPDIR="+temporary)
		output, _ := command.CombinedOutput()
		r.Has(string(output), each.says)
		r.Holds("", rig.Files{"/a.json": each.value})
		kept := ""
		for name, text := range rig.FilesIn(t, temporary) {
			r.Has(string(output), path.Dir(name))
			kept += text
		}
		if kept != each.kept {
			t.Errorf("%s has left %q", each.editor, kept)
		}
	}
}
