// SPDX-License-Identifier: Apache-2.0

// Package sync tests `datumctl sync`, and the waits and rollouts that reach its programs. The rules
// of the folder, of the commands and of a trial have unit tests in tests/unit/client/ctl/applications.
package sync

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestSyncKeepsTheLastGoodFiles(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home := t.TempDir()
	link := home + "/conf"
	must.Succeed(t, os.Mkdir(link, 0o700))
	good := rig.Files{"a": "good", "$(touch run)/;b": "`touch run`"}
	r.Ctl("apply", rig.Folder(t, good), "--prefix=/p")
	r.Write("/p/../escape", "")
	begin := func() *rig.Program {
		command := r.Command("sync", link, "--prefix=/p", "--check", `! grep unchecked "$DATUM_DIR/a"`,
			"--reload", `cat conf/a >>loaded; [ ! -e crash ] || kill -9 $PPID; ! grep unloadable conf/a`)
		command.Dir = home
		return rig.Start(t, command)
	}
	running := begin()
	running.Await("Switched to revision 3")
	r.AwaitApplications("/p/", 1)
	r.Refused("another `datumctl sync`", "sync", link, "--prefix=/p")
	r.Refused("no empty folder", "sync", rig.Folder(t, good), "--prefix=/p")
	r.Has(rig.Shell(t, home, "stat -c %a conf/.."), "700")

	for value, flag := range map[string]string{"unchecked": "--check", "unloadable": "--reload"} {
		bad := rig.Folder(t, rig.Files{"a": value})
		// The second run writes nothing, and must not seem to succeed.
		for range 2 {
			r.Refused(flag+" has failed: exit code 1: "+value, "apply", bad, "--prefix=/p", "--wait")
		}
		r.FolderHolds(link, good)
	}
	must.Happen(t, "the metric counts the refusal", func() bool {
		return must.Return[float64](t)(r.Member(0).Metric(`datum_applications{state="refusing"}`)) == 1
	})
	r.Ctl("del", "/p/", "--prefix")
	running.Await(`no key has the prefix "/p/"`)
	r.KillAll()
	running.Await("The files stay")
	r.FolderHolds(link, good)

	// A crash between the switch and the end of the reload must not lose the reload.
	must.Succeed(t, r.RestartAll())
	rig.Shell(t, home, "touch crash")
	r.Ctl("put", "/p/a", "new")
	running.Command.Wait()
	rig.Shell(t, home, "rm crash")
	running = begin()
	running.Await("Switched to")
	r.FolderHolds(link, rig.Files{"a": "new"})
	must.Succeed(t, running.Command.Process.Signal(syscall.SIGTERM))
	must.Succeed(t, running.Command.Wait())
	r.Ctl("sync", link, "--prefix=/p", "--once", "--reload=false")
	if got := rig.Shell(t, home, "ls; cat loaded"); got != "conf\nloaded\ngoodunloadablegoodnewnew" {
		t.Fatal(got)
	}
	r.Has(r.Says(1, "sync", home+"/slow", "--prefix=/p", "--once", "--check=sleep 600", "--exec-timeout=50ms"), "no end within 50ms")
}

func TestSyncOnceDiesWithoutAReader(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "1")
	command := r.CommandWithSignals("sync", t.TempDir()+"/live", "--prefix=/p", "--once")
	command.Stdout = rig.ClosedPipe(t)
	r.Has(fmt.Sprint(command.Run()), syscall.SIGPIPE.String())
}

func TestSyncPrintsAgainForTheNextReaderOfItsPipe(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home := t.TempDir()
	pipe := home + "/log"
	must.Succeed(t, syscall.Mkfifo(pipe, 0o600))
	openReader := func() *os.File { return must.Return[*os.File](t)(os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0)) }
	first := openReader()
	writer := must.Return[*os.File](t)(os.OpenFile(pipe, os.O_WRONLY, 0))
	must.Succeed(t, first.Close())
	r.Write("/p/a", "1")
	command := r.CommandWithSignals("sync", home+"/live", "--prefix=/p")
	command.Stdout = writer
	must.Succeed(t, command.Start())
	defer command.Process.Kill()
	must.Succeed(t, writer.Close())
	r.AwaitTriers("/p/", 1)
	second := openReader()
	defer second.Close()
	r.Ctl("apply", rig.Folder(t, rig.Files{"a": "2"}), "--prefix=/p", "--wait")
	must.Succeed(t, command.Process.Signal(syscall.SIGTERM))
	must.Succeed(t, command.Wait())
	r.Has(string(must.Return[[]byte](t)(io.ReadAll(second))), "Switched to revision 3")
}

func TestACompactionHidesNoApplicationThatLags(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home := t.TempDir()
	counts := func(state string, want float64) {
		must.Happen(t, "the count of "+state, func() bool {
			return must.Return[float64](t)(r.Member(0).Metric(`datum_applications{state="`+state+`"}`)) == want
		})
	}
	r.Write("/p/a", "0", "/q/a", "0")
	hanging := rig.Start(t, r.Command("sync", home+"/p", "--prefix=/p"))
	hanging.Await("Switched")
	counts("current", 1)
	freeze(hanging)
	r.Write("/p/a", "1")
	r.Write("/other", "1")
	r.Ctl("compaction", "4")
	// A count that has the second application was made after the compaction.
	rig.Start(t, r.Command("sync", home+"/q", "--prefix=/q", "--check=false"))
	counts("refusing", 1)
	if current := must.Return[float64](t)(r.Member(0).Metric(`datum_applications{state="current"}`)); current != 0 {
		t.Fatal("the application that hangs counts as current")
	}
}

func TestAProgramThatAReloadStartsOutlivesItsOutput(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home, gate := t.TempDir(), newGate(t)
	r.Write("/p/a", "0")
	r.Ctl("sync", home+"/conf", "--prefix=/p", "--once", "--reload",
		"cd "+home+"; ("+gate.String()+"; seq 100000 && touch lives) &")
	gate.open()
	must.Happen(t, "the program goes on", func() bool { return exists(home + "/lives") })
}

func TestWaitConcernsOnlyTheFollowersOfChangedKeysAndKeepsToRights(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 3)
	r.Write("/p/eu/a", "1", "/p/us/a", "1", "/p/password", "hidden")
	for _, line := range []string{"user add root:root", "user grant-role root root", "user add eu:eu", "role add eu",
		"user grant-role eu eu", "role grant-permission eu readwrite /p/eu/ --prefix", "auth enable"} {
		r.Ctl(strings.Fields(line)...)
	}
	const root, eu = "--user=root:root", "--user=eu:eu"
	r.Flags = []string{root}
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--name=wide\x1b", "--check", `cd "$DATUM_DIR"; cat password; ! grep bad eu/a`))
	frozen := rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/us", "--name=us"))
	r.AwaitTriers("/p/", 2)
	r.Has(r.Ctl("apply", rig.Folder(t, rig.Files{"eu/a": "2", "us/a": "1"}), "--prefix=/p", "--wait"), "accepted by 1 application\n")
	// Only now, because a member forgets an application that stays silent.
	freeze(frozen)
	r.Has(r.Says(1, "apply", rig.Folder(t, rig.Files{"a": "2"}), "--prefix=/p/us", "--rollback-on-refusal", briefly),
		"No answer from us (root at ", "The change stays")

	r.Flags = []string{eu}
	r.Refused("permission denied", "applications", "/p/")
	r.Refused("permission denied", "sync", t.TempDir(), "--prefix=/p")
	r.Has(r.Says(1, "apply", rig.Folder(t, rig.Files{"a": "bad"}), "--prefix=/p/eu", "--wait"), `Refused by wide\x1b`, "may not read all")
	if listed := r.Ctl("applications", "/p/eu/", "--write-out=json"); strings.Contains(listed, "hidden") {
		t.Fatal(listed)
	}
	r.Flags = []string{root}
	r.Has(r.Ctl("applications", "/p/eu/"), "hiddenbad")
}

func TestAChangeThatHasNotArrivedIsNotCalledAccepted(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "good")
	follower := rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p"))
	follower.Await("Switched")
	r.AwaitApplications("/p/", 1)
	r.Refused("cannot write a/b", "apply", rig.Folder(t, rig.Files{"a/b": "1"}), "--prefix=/p", "--rollback-on-refusal")
	freeze(follower)
	apply := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"a": "never seen"}), "--prefix=/p", "--wait"))
	apply.Await("Written")
	r.Write("/p/a", "later")
	thaw(follower)
	apply.Await(`Error: somebody has changed 1 key ("/p/a") again`)
}

func TestAChangeThatKillsItsApplicationIsRolledBack(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "good")
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--check", `grep good "$DATUM_DIR/a" || kill -9 $PPID`))
	r.AwaitApplications("/p/", 1)
	r.Has(r.Says(1, "apply", rig.Folder(t, rig.Files{"a": "deadly", "b": ""}), "--prefix=/p", "--rollback-on-refusal"), "Gone without an answer")
	r.Holds("/p/", rig.Files{"a": "good"})
}

func TestEachCommandTakesARefusedChangeBack(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "bad")
	r.Write("/p/a", "good", "/p/b", "kept", "/q/a", "bad")
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--check", `grep good "$DATUM_DIR/a"`)).Await("Switched")
	r.AwaitApplications("/p/", 1)
	for _, line := range []string{"rollback /p/ --to=2", "rollback /p/ --undo=3", "copy /q /p --prune"} {
		r.Has(r.Says(1, append(strings.Fields(line), "--rollback-on-refusal")...), "It was rolled back")
		r.Holds("/p/", rig.Files{"a": "good", "b": "kept"})
	}
}

func TestReportsAreBoundedAndStayOutOfTheLog(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Ctl("apply", rig.Folder(t, rig.Files{"a": "1"}), "--prefix=/p")
	before := r.LogIndex()
	report := func(prefixes ...[]byte) string {
		open, sender := io.Pipe()
		t.Cleanup(func() { sender.Close() })
		go json.NewEncoder(sender).Encode(launcher.Object{"prefixes": prefixes, "name": strings.Repeat("é", 5000),
			"refused_revision": 2, "refusal": strings.Repeat("ü", 5000)})
		response, err := http.Post("http://"+r.Member(0).Endpoint()+"/datum/v1/applications/report", "", open)
		must.Succeed(t, err)
		var first json.RawMessage
		must.Succeed(t, json.NewDecoder(response.Body).Decode(&first))
		return string(first)
	}
	r.Has(report(make([]byte, 4097)), "up to 4096 bytes")
	r.Has(report(slices.Repeat([][]byte{{'a'}}, 17)...), "1 to 16 prefixes")
	r.Has(report([]byte("/p/")), "result")
	if listed := r.Ctl("applications"); strings.Count(listed, "é") != 128 || strings.Count(listed, "ü") != 512 || r.LogIndex() != before {
		t.Fatalf("the index was %d, and is %d: %s", before, r.LogIndex(), listed)
	}
}

func TestAnApplicationLagsBehindACompactedDelete(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "1", "/p/b", "1")
	counts := func(state string) {
		must.Happen(t, "the state "+state, func() bool {
			count, err := r.Member(0).Metric(`datum_applications{state="` + state + `"}`)
			return err == nil && count == 1
		})
	}
	running := rig.Start(t, r.Command("sync", t.TempDir()+"/conf", "--prefix=/p"))
	counts("current")
	freeze(running)
	r.Ctl("del", "/p/b")
	r.Write("/other", "")
	r.Compact()
	counts("lagging")
}
