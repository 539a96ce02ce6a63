// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
)

func TestEachSlipAsksOnATerminalWarnsInAScriptAndFailsIfStrict(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/shop/a", "1", "/shop/b", "1")
	r.Write("/shop-eu/a", "1")
	r.Ctl("put", "/shop/lock", "me", "--lease", strings.Fields(r.Ctl("lease", "grant", "3600"))[1])
	r.Ctl("retention", "set", "/shop/", "--age=30d")
	r.Ctl("limit", "set", "shop", "--prefix=/shop/", "--keys=100")
	source, edited := rig.Folder(t, rig.Files{"a": "1", "b": "1"}), rig.Folder(t, rig.Files{"a": "my edit"})
	state := func() string {
		return r.Ctl("get", "", "--prefix") + r.Ctl("retention", "list") + r.Ctl("limit", "list") + fmt.Sprint(rig.FilesIn(t, edited))
	}
	for _, slip := range [][]string{
		{"top of the store", "apply", source, "--prefix", "/", "--prune"},
		{"top of the store", "apply", source, "--prefix="},
		{`("/shop/lock") that a program holds`, "apply", source, "--prefix=/shop", "--prune"},
		{`but some have "/shop/"`, "apply", source, "--prefix=shop"},
		{"invisible", "apply", source, "--prefix=/shop/\r"},
		{"misses its files", "apply", source, "--prefix=/new", "--exclude=" + source + "/a"},
		{`includes "/shop-eu/a"`, "limit", "set", "new", "--prefix=/shop", "--keys=100"},
		{"is empty", "apply", source, "--prefix=/apps//prod"},
		{`empties 1 key ("/shop/a")`, "apply", rig.Folder(t, rig.Files{"a": "\n"}), "--prefix=/shop"},
		{"no application reports", "apply", edited, "--prefix=/shop", "--wait"},
		{`("/shop-eu/a") outside of "/shop/"`, "rollback", "/shop", "--to=2"},
		{"deletes 3 keys", "rollback", "/shop/", "--to=10d ago"},
		{"replaces the rule with --age=30d", "retention", "set", "/shop/", "--versions=2"},
		{"removes the rule", "retention", "remove", "/shop/"},
		{"a second time", "retention", "set", "", "--versions=2"},
		{`loses --keys "100"`, "limit", "set", "shop", "--prefix=/shop/", "--bytes=100000"},
		{"all users", "limit", "set", "new", "--user=", "--keys=100"},
		{`1 file ("a") for good`, "export", edited, "--prefix=/shop"},
		{"ends the history of all keys", "retention", "purge", "/shop/a", "--compact"},
	} {
		warning, words := slip[0], slip[1:]
		before := state()
		if words[0] != "export" {
			r.Has(r.Typing("n", words...), warning, "[y/N]", "nothing was written")
		}
		r.Has(r.Says(1, append(words, "--strict")...), warning, "--yes")
		if state() != before {
			t.Fatalf("%q has changed something", words)
		}
		output := r.Says(0, words...)
		r.Has(output, "Warning: ", warning)
		if words[0] == "export" || words[1] == "purge" {
			continue
		}
		changed := state()
		r.Undo(output)
		if after := state(); changed == before || after != before {
			t.Fatalf("%q: before:\n%s\nchanged:\n%s\nundone:\n%s", words, before, changed, after)
		}
	}
	r.Undo(r.Typing("y", "apply", source, "--prefix=/"))
	r.Undo(r.Says(0, "apply", source, "--prefix=/", "--strict", "--yes"))
	for value, code := range map[string]int{"1": 1, "0": 0, "": 0} {
		command := r.Command("apply", source, "--prefix=/", "--dry-run")
		command.Env = append(os.Environ(), "DATUMCTL_STRICT="+value)
		if output, _ := command.CombinedOutput(); command.ProcessState.ExitCode() != code {
			t.Errorf("DATUMCTL_STRICT=%s: %s", value, output)
		}
	}
	r.Has(r.Typing("n", "apply", rig.Folder(t, rig.Files{"a": "usual"}), "--prefix=/shop", "--strict"), "Written as revision")
}

func TestAnEmptyVariableSwallowsNoFlagAndAMistypedPrefixIsNoSuccess(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/shop/a", "1")
	source := rig.Folder(t, rig.Files{"a": "2"})
	r.Has(r.Says(2, "apply", source, "--prefix=/shop", "-m", "--dry-run"), "--message has no value")
	r.Has(r.Says(2, "apply", source, "--prefix=/shop", "-ym", "--dryrun"), "--message has no value")
	r.Has(r.Says(2, "apply", source, "--prefix", "--dry-run"), "--prefix has no value")
	r.Has(r.Says(2, "rollback", "/shop/", "--to=1", "--password", "--dry-run"), "--password has no value")
	r.Has(r.Says(0, "apply", source, "--prefix=/shop", "-m", "--hotfix", "--dry-run"), "looks like a flag")
	r.Has(r.Says(2, "apply", source, "--prefix=/shop", "-m", "--hotfix", "--strict"), "looks like a flag")
	r.Has(r.Ctl("apply", source, "--prefix=/shop", "--message=", "--dry-run"), "Nothing was written")
	r.Holds("", rig.Files{"/shop/a": "1"})
	r.Has(r.Ctl("apply", source, "--prefix=/shop", "-m", "- a list item"), "Written as revision 3")

	r.Refused(`no key has the prefix "shop/", but some have "/shop/"`, "rollback", "shop/", "--to=2")
	r.Refused("add --prefix", "diff", source, "--from=2")
	for _, words := range [][]string{{"diff", "/shpo/", "--from=2"}, {"export", t.TempDir(), "--prefix=/shpo"},
		{"search", "a", "--prefix=/shpo/"}, {"applications", "/shpo/"}} {
		r.Has(r.Says(0, words...), `no key has the prefix "/shpo/"`)
		r.Says(1, append(words, "--strict")...)
	}
	// A script may repeat a rollback that has emptied its prefix.
	r.Ctl("rollback", "/shop/", "--to=1")
	r.Ctl("rollback", "/shop/", "--to=1", "--strict")
}

func TestUndoKeepsLaterChangesOfOthersAndQuotesItsWords(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	for _, prefix := range []string{"/it's $(false) */", "-x/", "/\n\xff/"} {
		r.Write(prefix+"a", "old")
		output := r.Says(0, "apply", rig.Folder(t, rig.Files{"a": "new", "b": "new"}), "--prefix="+prefix)
		r.Write(prefix+"theirs", "kept")
		r.Undo(output)
		r.Holds(prefix, rig.Files{"a": "old", "theirs": "kept"})
	}
	output := r.Says(0, "apply", rig.Folder(t, rig.Files{"a": "new"}), "--prefix=/p", "--user=ann:hidden")
	if r.Has(output, "--user=ann rollback"); strings.Contains(output, "hidden") {
		t.Fatal(output)
	}
	revision := fmt.Sprint(r.Revision())
	r.Write("/p/a", "later")
	r.Refused(`later changes of 1 key ("/p/a")`, "rollback", "/p/", "--undo", revision, "--strict")
}
