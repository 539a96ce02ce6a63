// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

// typing runs datumctl on a terminal, and returns what that shows.
func (r *rig) typing(answer string, arguments ...string) string {
	command := exec.Command("python3", append([]string{"-c", `import os, subprocess, sys
keyboard, terminal = os.openpty()
os.write(keyboard, sys.argv[1].encode())
subprocess.run(sys.argv[2:], stdin=terminal)`, answer + "\n"}, r.command(arguments...).Args...)...)
	return string(must.Return[[]byte](r)(command.CombinedOutput()))
}

// undo gives a shell the command that this output names.
func (r *rig) undo(output string) string {
	r.Helper()
	r.has(output, "To undo: ")
	return shell(r, r.TempDir(), regexp.MustCompile("To undo: (.*)").FindStringSubmatch(output)[1],
		"DATUMCTL_STRICT=1", "PATH="+filepath.Dir(os.Getenv("DATUMCTL")), "ETCDCTL_DIAL_TIMEOUT=30s", "ETCDCTL_COMMAND_TIMEOUT=60s")
}

func TestEachSlipAsksOnATerminalWarnsInAScriptAndFailsIfStrict(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/shop/a", "1", "/shop/b", "1")
	r.write("/shop-eu/a", "1")
	r.ctl("put", "/shop/lock", "me", "--lease", strings.Fields(r.ctl("lease", "grant", "3600"))[1])
	r.ctl("retention", "set", "/shop/", "--age=30d")
	r.ctl("limit", "set", "shop", "--prefix=/shop/", "--keys=100")
	source, edited := folder(t, files{"a": "1", "b": "1"}), folder(t, files{"a": "my edit"})
	state := func() string {
		return r.ctl("get", "", "--prefix") + r.ctl("retention", "list") + r.ctl("limit", "list") + fmt.Sprint(filesIn(t, edited))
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
		{`empties 1 key ("/shop/a")`, "apply", folder(t, files{"a": "\n"}), "--prefix=/shop"},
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
			r.has(r.typing("n", words...), warning, "[y/N]", "nothing was written")
		}
		r.has(r.says(1, append(words, "--strict")...), warning, "--yes")
		if state() != before {
			t.Fatalf("%q has changed something", words)
		}
		output := r.says(0, words...)
		r.has(output, "Warning: ", warning)
		if words[0] == "export" || words[1] == "purge" {
			continue
		}
		changed := state()
		r.undo(output)
		if after := state(); changed == before || after != before {
			t.Fatalf("%q: before:\n%s\nchanged:\n%s\nundone:\n%s", words, before, changed, after)
		}
	}
	r.undo(r.typing("y", "apply", source, "--prefix=/"))
	r.undo(r.says(0, "apply", source, "--prefix=/", "--strict", "--yes"))
	for value, code := range map[string]int{"1": 1, "0": 0, "": 0} {
		command := r.command("apply", source, "--prefix=/", "--dry-run")
		command.Env = append(os.Environ(), "DATUMCTL_STRICT="+value)
		if output, _ := command.CombinedOutput(); command.ProcessState.ExitCode() != code {
			t.Errorf("DATUMCTL_STRICT=%s: %s", value, output)
		}
	}
	r.has(r.typing("n", "apply", folder(t, files{"a": "usual"}), "--prefix=/shop", "--strict"), "Written as revision")
}

func TestAnEmptyVariableSwallowsNoFlagAndAMistypedPrefixIsNoSuccess(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/shop/a", "1")
	source := folder(t, files{"a": "2"})
	r.has(r.says(2, "apply", source, "--prefix=/shop", "-m", "--dry-run"), "--message has no value")
	r.has(r.says(2, "apply", source, "--prefix=/shop", "-ym", "--dryrun"), "--message has no value")
	r.has(r.says(2, "apply", source, "--prefix", "--dry-run"), "--prefix has no value")
	r.has(r.says(2, "rollback", "/shop/", "--to=1", "--password", "--dry-run"), "--password has no value")
	r.has(r.says(0, "apply", source, "--prefix=/shop", "-m", "--hotfix", "--dry-run"), "looks like a flag")
	r.has(r.says(2, "apply", source, "--prefix=/shop", "-m", "--hotfix", "--strict"), "looks like a flag")
	r.has(r.ctl("apply", source, "--prefix=/shop", "--message=", "--dry-run"), "Nothing was written")
	r.holds("", files{"/shop/a": "1"})
	r.has(r.ctl("apply", source, "--prefix=/shop", "-m", "- a list item"), "Written as revision 3")

	r.refused(`no key has the prefix "shop/", but some have "/shop/"`, "rollback", "shop/", "--to=2")
	r.refused("add --prefix", "diff", source, "--from=2")
	for _, words := range [][]string{{"diff", "/shpo/", "--from=2"}, {"export", t.TempDir(), "--prefix=/shpo"},
		{"search", "a", "--prefix=/shpo/"}, {"applications", "/shpo/"}} {
		r.has(r.says(0, words...), `no key has the prefix "/shpo/"`)
		r.says(1, append(words, "--strict")...)
	}
	// A script may repeat a rollback that has emptied its prefix.
	r.ctl("rollback", "/shop/", "--to=1")
	r.ctl("rollback", "/shop/", "--to=1", "--strict")
}

func TestUndoKeepsLaterChangesOfOthersAndQuotesItsWords(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	for _, prefix := range []string{"/it's $(false) */", "-x/", "/\n\xff/"} {
		r.write(prefix+"a", "old")
		output := r.says(0, "apply", folder(t, files{"a": "new", "b": "new"}), "--prefix="+prefix)
		r.write(prefix+"theirs", "kept")
		r.undo(output)
		r.holds(prefix, files{"a": "old", "theirs": "kept"})
	}
	output := r.says(0, "apply", folder(t, files{"a": "new"}), "--prefix=/p", "--user=ann:hidden")
	if r.has(output, "--user=ann rollback"); strings.Contains(output, "hidden") {
		t.Fatal(output)
	}
	revision := fmt.Sprint(r.revision())
	r.write("/p/a", "later")
	r.refused(`later changes of 1 key ("/p/a")`, "rollback", "/p/", "--undo", revision, "--strict")
}
