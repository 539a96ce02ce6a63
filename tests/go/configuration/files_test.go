// SPDX-License-Identifier: Apache-2.0

// Package configuration tests the everyday jobs on real members: files, history, rollback, policies.
package configuration

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func pieces(random *rand.Rand, most int, from ...string) (text string) {
	for range random.IntN(most + 1) {
		text += from[random.IntN(len(from))]
	}
	return text
}

func TestExportAfterApplyGivesTheSameBytes(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	random := must.Random(t)
	name := func() string { return pieces(random, 2, "a", " ", "\n", "-", ".", "é", "\xff", "*", "\\", "中") }
	for round := range 15 {
		files := map[string]string{"always": ""}
		for range random.IntN(30) {
			path := name() + "f"
			for range random.IntN(3) {
				path = name() + "d/" + path
			}
			files[path] = pieces(random, 3, "\ufeff", "a\r\n", "\x00", "\n", rig.RandomBytes(random, 2000))
		}
		source, target := rig.Folder(t, files), t.TempDir()
		r.Ctl("apply", source, "--prefix=/p", "--prune")
		r.Ctl("export", target, "--prefix=/p")
		stored, revision := r.State("/p/")
		if !maps.Equal(stored, files) || !maps.Equal(rig.FilesIn(t, target), files) {
			t.Fatalf("round %d: the files differ", round)
		}
		r.Ctl("apply", target, "--prefix=/p/", "--prune")
		if r.Revision() != revision || r.Ctl("diff", source, "--prefix=/p", "--exit-code") != "" {
			t.Fatalf("round %d: unchanged files count as changed", round)
		}
	}
}

func TestPatchTurnsOneExportIntoTheOther(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	random := must.Random(t)
	texts := func() map[string]string {
		files := map[string]string{}
		for range 20 {
			files[fmt.Sprint("d/a b", random.IntN(25))] = pieces(random, 80, "a\n", "a\n", "a\n", "b\n", "c\r\n", "d") + "."
		}
		return files
	}
	before, after := texts(), texts()
	root := rig.Folder(t, before)
	r.Ctl("apply", root, "--prefix=/p")
	patch := exec.Command("patch", "-p1", "--binary", "--fuzz=0", "-d", root)
	patch.Stdin = strings.NewReader(r.Ctl("diff", rig.Folder(t, after), "--prefix=/p"))
	if output, err := patch.CombinedOutput(); err != nil || !maps.Equal(rig.FilesIn(t, root), after) {
		t.Fatalf("%v: %s", err, output)
	}
}

func TestALargeApplyIsOneRevisionAndALargerOneIsRefused(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 3)
	watch := r.Client.Watch(t.Context(), "/p/", clientv3.WithPrefix(), clientv3.WithRev(2))
	r.Ctl("apply", rig.Folder(t, rig.ManyFiles(10_000, 1700)), "--prefix=/p")
	if response := <-watch; len(response.Events) != 10_000 || r.Revision() != 2 {
		t.Fatalf("%d events, %v", len(response.Events), response.Err())
	}
	r.Ctl("del", "--prefix", "/p/")
	r.Has(r.Ctl("rollback", "/p/", "--to=2"), "10000 to create", "Written as revision 4")
	r.Refused("at most 50000 keys and 20971520 bytes", "apply", rig.Folder(t, rig.ManyFiles(21, 1<<20)), "--prefix=/q")
	r.Refused("--max-request-bytes", "apply", rig.Folder(t, rig.ManyFiles(1, 2<<20)), "--prefix=/q")
	if r.Revision() != 4 {
		t.Fatal("a refused apply has written")
	}
}

func TestApplyRefusesBadFoldersAndLeavesOtherKeys(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	broken := rig.Folder(t, map[string]string{"a.json": "{\n,}", "b.yaml": "a: b\n c: d", ".git/config": ""})
	r.Refused("a.json:2:", "apply", broken, "--prefix=/p")
	r.Refused("b.yaml:2:", "apply", broken, "--prefix=/p")
	r.Refused("has no files", "apply", t.TempDir(), "--prefix=/p", "--prune")
	r.Refused("prefix is empty", "apply", broken, "--prefix", "", "--prune")
	r.Refused("prefix is empty", "rollback", "", "--to=1")
	mounted := rig.Folder(t, map[string]string{"..2026_01_01/a": ""})
	must.Succeed(t, errors.Join(os.Symlink("..2026_01_01", mounted+"/..data"), os.Symlink("..data/a", mounted+"/a")))
	r.Has(r.Ctl("apply", mounted, "--prefix=/p", "--dry-run"), "create /p/a\nPlan: 1 to create")
	linked := t.TempDir()
	must.Succeed(t, os.Symlink(filepath.Join(broken, "a.json"), filepath.Join(linked, "link")))
	r.Refused("out of the folder", "apply", linked, "--prefix=/p")
	r.Has(r.Ctl("apply", broken, "--prefix=/p", "--no-check", "--dry-run"), "2 to create", "Nothing was written")
	for _, key := range []string{"/pp", "/p//odd", "/p/old"} {
		r.Ctl("put", key, "v")
	}
	r.Has(r.Ctl("apply", broken, "--prefix=/p", "--no-check", "--prune"), "delete /p/old", "skip /p//odd")
	if stored, revision := r.State("/p"); len(stored) != 4 || revision != 5 {
		t.Fatalf("%q at revision %d", stored, revision)
	}
}

func TestExportWritesNothingOutsideItsFolder(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	around := rig.Folder(t, map[string]string{"outside/kept": "kept", "target/other": "other"})
	target := filepath.Join(around, "target")
	must.Succeed(t, os.Symlink("../outside", filepath.Join(target, "folder-link")))
	must.Succeed(t, os.Symlink("../outside/kept", filepath.Join(target, "file-link")))
	unfit := []string{"", "../up", "/absolute", "a/b", "folder-link/x", ".git/hooks/x", "z\x00", strings.Repeat("n", 256)}
	for _, name := range append(unfit, "a", "file-link") {
		_, err := r.Client.Put(t.Context(), "/p/"+name, "new")
		must.Succeed(t, err)
	}
	output, err := r.Command("export", target, "--prefix=/p").CombinedOutput()
	if err == nil || strings.Count(string(output), "Not exported") != len(unfit) {
		t.Fatalf("%v: %s", err, output)
	}
	must.Succeed(t, os.Remove(filepath.Join(target, "folder-link")))
	want := map[string]string{"outside/kept": "kept", "target/other": "other", "target/a": "new", "target/file-link": "new"}
	if got := rig.FilesIn(t, around); !maps.Equal(got, want) {
		t.Fatalf("%q", got)
	}
	r.Has(r.Ctl("apply", target, "--prefix=/p", "--prune"), "skip /p/a/b", "skip /p/../up")
}

func TestTheShellCompletesCommandsAndFlags(t *testing.T) {
	t.Parallel()
	const script = `source <("$DATUMCTL" completion bash); COMP_WORDS=(datumctl "$@"); COMP_CWORD=$#
		_datumctl "$DATUMCTL"; echo "${COMPREPLY[@]}"`
	for line, want := range map[string]string{"ro": "role rollback rollout", "retention p": "purge",
		"apply x --pr": "--prefix --propose --prune", "apply ./": ""} {
		output, err := exec.Command("bash", append([]string{"-c", script, "-"}, strings.Fields(line)...)...).Output()
		if err != nil || strings.TrimSpace(string(output)) != want {
			t.Errorf("%s: %v: %q", line, err, output)
		}
	}
}
