// SPDX-License-Identifier: Apache-2.0

// Package sync tests `datumctl sync`, and the waits and rollouts that reach its programs.
package sync

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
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
	r.Refused("no end within 50ms", "sync", home+"/slow", "--prefix=/p", "--once", "--check=sleep 600", "--exec-timeout=50ms")
}

func TestSyncLoadsAChangeThatSomebodyHasAlreadyMadeInItsFolder(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home := t.TempDir()
	once := []string{"sync", home + "/conf", "--prefix=/p", "--once", "--reload=cd " + home + "; cat conf/* >>loaded"}
	r.Write("/p/a", "1")
	r.Ctl(once...)
	// As 0.3 has left the folder.
	rig.Shell(t, home, "rm -f .conf.datum/*.digest")
	r.Ctl(once...)
	for _, edit := range []string{"printf 2 >conf/a", "printf 3 >conf/b", "rm conf/a"} {
		rig.Shell(t, home, edit+"; rm -rf copy; cp -rL conf copy")
		r.Ctl("apply", home+"/copy", "--prefix=/p", "--prune", "--yes")
		r.Ctl(once...)
		r.Ctl(once...)
	}
	if got := rig.Shell(t, home, "cat loaded"); got != "12233" {
		t.Fatal(got)
	}
}

func TestSyncFallsBackToTheGoodFilesWithoutEdits(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "1", "/p/b", "1")
	command := r.Command("sync", "live", "--prefix=/p", "--reload=! grep bad live/a && echo $(cat live/*) >>loaded")
	command.Dir = t.TempDir()
	rig.Start(t, command)
	r.AwaitTriers("/p/", 1)
	for i, edit := range []string{"printf draft >live/b", "printf draft >live/c", "rm live/b"} {
		rig.Shell(t, command.Dir, edit)
		r.Refused("--reload has failed", "apply", rig.Folder(t, rig.Files{"a": fmt.Sprint("bad", i)}), "--prefix=/p", "--wait")
	}
	if got := rig.Shell(t, command.Dir, "cat loaded"); got != strings.Repeat("11\n", 4) {
		t.Fatal(got)
	}
}

func TestSyncFallsBackWithWhatAnOwedReloadHasWritten(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home := t.TempDir()
	for _, value := range []string{"1", "2"} {
		r.Write("/p/a", value)
		r.Ctl("sync", home+"/live", "--prefix=/p", "--once")
	}
	command := r.Command("sync", "live", "--prefix=/p", "--reload=! grep bad live/a && { [ -e ran ] || touch ran live/made; }")
	command.Dir = home
	rig.Start(t, command)
	r.AwaitTriers("/p/", 1)
	r.Refused("--reload has failed", "apply", rig.Folder(t, rig.Files{"a": "bad"}), "--prefix=/p", "--wait")
	r.FolderHolds(home+"/live", rig.Files{"a": "2", "made": ""})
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

func TestSyncAcceptsNoFilesThatItsProgramHasNotLoaded(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home := t.TempDir()
	once := []string{"sync", home + "/conf", "--prefix=/p", "--once"}
	reloading := append(slices.Clone(once), "--reload=cd "+home+"; cat conf/a >>loaded; [ ! -e down ]")
	for _, value := range []string{"1", "2"} {
		r.Write("/p/a", value)
		r.Ctl(once...)
	}
	r.Ctl(reloading...)
	rig.Shell(t, home, "touch down")
	r.Write("/p/a", "3")
	r.Refused("--reload", reloading...)
	r.Write("/p/a", "2")
	r.Refused("--reload", reloading...)
	rig.Shell(t, home, "rm down")
	r.Ctl(reloading...)
	r.Ctl(reloading...)
	if got := rig.Shell(t, home, "cat loaded"); got != "23222" {
		t.Fatal(got)
	}
}

func TestAReaderOfASyncedFolderSeesWholeRevisions(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	link := t.TempDir() + "/conf"
	r.Write("/p/a", "0", "/p/z", "0")
	rig.Start(t, r.Command("sync", link, "--prefix=/p")).Await("Switched")
	for i := range 30 {
		next := fmt.Sprint(i + 1)
		r.Write("/p/a", next, "/p/z", next)
		must.Happen(t, "the switch", func() bool {
			seen := rig.FilesIn(t, must.Return[string](t)(filepath.EvalSymlinks(link)))
			if len(seen) != 2 || seen["a"] != seen["z"] {
				t.Fatalf("%q", seen)
			}
			return seen["a"] == next
		})
	}
	if versions, _ := filepath.Glob(filepath.Dir(link) + "/.conf.datum/*-*"); len(versions) != 2 {
		t.Fatalf("%q", versions)
	}
}

// Traefik and others reload by themselves. inotify stays on the folder that they have found first.
func TestAWatcherOfASyncedFolderHearsEachChange(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	link := t.TempDir() + "/conf"
	r.Write("/p/a", "0", "/p/inner/a", "0")
	rig.Start(t, r.Command("sync", link, "--prefix=/p", "--check", `! grep bad "$DATUM_DIR/a"`)).Await("Switched")
	r.AwaitApplications("/p/", 1)
	seen := make(chan string, 10_000)
	for _, watched := range []string{link, link + "/inner"} {
		descriptor := must.Return[int](t)(syscall.InotifyInit1(syscall.IN_CLOEXEC | syscall.IN_NONBLOCK))
		must.Return[int](t)(syscall.InotifyAddWatch(descriptor, watched, syscall.IN_MODIFY|syscall.IN_MOVE_SELF|syscall.IN_DELETE))
		events := os.NewFile(uintptr(descriptor), "inotify")
		t.Cleanup(func() { events.Close() })
		go func() {
			all := make([]byte, 1<<16)
			for size, _ := events.Read(all); size > 0; size, _ = events.Read(all) {
				for rest := all[:size]; len(rest) > 0; {
					// Like fsnotify, it gives up a folder that has moved. Like viper, it ends if a file is deleted.
					if binary.NativeEndian.Uint32(rest[4:])&(syscall.IN_MOVE_SELF|syscall.IN_DELETE) != 0 {
						return
					}
					rest = rest[syscall.SizeofInotifyEvent+binary.NativeEndian.Uint32(rest[12:]):]
				}
				content, _ := os.ReadFile(watched + "/a")
				seen <- watched + string(content)
			}
		}()
	}
	heard := map[string]bool{}
	for i := range 5 {
		next := fmt.Sprint(i + 1)
		r.Refused("--check", "apply", rig.Folder(t, rig.Files{"a": "bad"}), "--prefix=/p", "--wait")
		r.Ctl("apply", rig.Folder(t, rig.Files{"a": next, "inner/a": next}), "--prefix=/p", "--wait")
		must.Happen(t, "both watchers read "+next, func() bool {
			for len(seen) > 0 {
				heard[<-seen] = true
			}
			return heard[link+next] && heard[link+"/inner"+next]
		})
	}
	if heard[link+"bad"] {
		t.Fatal("a watcher has read a refused file")
	}
}

func TestNoFolderKeepsRefusedFilesOrLosesWhatTheCheckHasMade(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home := t.TempDir()
	once := []string{"sync", home + "/conf", "--prefix=/p", "--once", "--check",
		`cd "$DATUM_DIR" && ! grep -r bad . && echo "$DATUM_DIR" >where && ln -s nowhere link && chmod 750 .`}
	var found []string
	// A name changes between a file and a folder while the folders take turns.
	for _, name := range []string{"a", "a", "a/b", "a/b", "a", "c"} {
		r.Ctl("del", "/p/", "--prefix")
		r.Write("/p/"+name, "good")
		r.Ctl(once...)
		found = append(found, must.Return[string](t)(filepath.EvalSymlinks(home+"/conf")))
		if got := rig.Shell(t, home, `cd conf; stat -c %a .; find . -type f | sort; cat "$(cat where)/`+name+`"`); got != "750\n./"+name+"\n./where\ngood" {
			t.Fatalf("%s: %q", name, got)
		}
		r.Write("/p/"+name, "bad")
		r.Refused("--check", once...)
		if got := rig.Shell(t, home, "grep -r bad "+strings.Join(found, " ")+" || true"); got != "" {
			t.Fatalf("a program that has resolved the link can read %s", got)
		}
		if got := rig.Shell(t, home, "find .conf.datum -type f"); strings.Count(got, "\n") > 4 {
			t.Fatalf("%s are more than two copies of two files", got)
		}
	}
}

func TestSyncReplacesAFolderThatWasDeleted(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home := t.TempDir()
	must.Succeed(t, os.Mkdir(home+"/conf", 0o710))
	r.Write("/p/a", "0")
	rig.Start(t, r.Command("sync", home+"/conf", "--prefix=/p")).Await("Switched")
	r.AwaitApplications("/p/", 1)
	rig.Shell(t, home, "rm -r conf .conf.datum")
	r.Ctl("apply", rig.Folder(t, rig.Files{"a": "1"}), "--prefix=/p", "--wait")
	r.Has(rig.Shell(t, home, "stat -c %a conf/..; cat conf/a"), "710\n1")
	r.Refused("another `datumctl sync`", "sync", home+"/conf", "--prefix=/p")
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
	rig.SignalAll([]*rig.Program{hanging}, syscall.SIGSTOP)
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
	home := t.TempDir()
	r.Write("/p/a", "0")
	r.Ctl("sync", home+"/conf", "--prefix=/p", "--once", "--reload",
		"cd "+home+"; (for i in $(seq 900); do [ -e go ] || sleep 0.1; done; seq 100000 && touch lives) &")
	rig.Shell(t, home, "touch go")
	must.Happen(t, "the program goes on", func() bool { _, err := os.Stat(home + "/lives"); return err == nil })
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
	r.AwaitApplications("/p/", 2)
	rig.SignalAll([]*rig.Program{frozen}, syscall.SIGSTOP)
	r.Has(r.Ctl("apply", rig.Folder(t, rig.Files{"eu/a": "2", "us/a": "1"}), "--prefix=/p", "--wait"), "accepted by 1 application\n")
	r.Has(r.Says(1, "apply", rig.Folder(t, rig.Files{"a": "2"}), "--prefix=/p/us", "--rollback-on-refusal", "--wait-timeout=100ms"),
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
	follower := []*rig.Program{rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p"))}
	follower[0].Await("Switched")
	r.AwaitApplications("/p/", 1)
	r.Refused("cannot write a/b", "apply", rig.Folder(t, rig.Files{"a/b": "1"}), "--prefix=/p", "--rollback-on-refusal")
	rig.SignalAll(follower, syscall.SIGSTOP)
	apply := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"a": "never seen"}), "--prefix=/p", "--wait"))
	apply.Await("Written")
	r.Write("/p/a", "later")
	rig.SignalAll(follower, syscall.SIGCONT)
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

func TestSyncDatesEachChangeInALaterSecond(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	link := t.TempDir() + "/conf"
	last := int64(0)
	for i := range 5 {
		r.Write("/p/a", fmt.Sprint(i))
		r.Ctl("sync", link, "--prefix=/p", "--once")
		second := must.Return[os.FileInfo](t)(os.Stat(link + "/a")).ModTime().Unix()
		if second <= last {
			t.Fatalf("change %d has the time %d, after %d", i, second, last)
		}
		last = second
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
	rig.SignalAll([]*rig.Program{running}, syscall.SIGSTOP)
	r.Ctl("del", "/p/b")
	r.Write("/other", "")
	r.Compact()
	counts("lagging")
}

// fsnotify drops the watch of a file that is renamed, under any of its names.
func TestSyncRenamesNoFileThatIsInUse(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	link := t.TempDir() + "/conf"
	r.Write("/p/a", "good")
	rig.Start(t, r.Command("sync", link, "--prefix=/p", "--check", `! grep bad "$DATUM_DIR/a"`)).Await("Switched")
	r.AwaitApplications("/p/", 1)
	isQuiet := watchFor(t, link+"/a", syscall.IN_MOVE_SELF)
	r.Refused("--check has failed", "apply", rig.Folder(t, rig.Files{"a": "bad"}), "--prefix=/p", "--wait")
	must.Happen(t, "the refused file is gone", func() bool { return rig.Shell(t, link, "grep -rs bad .. || true") == "" })
	r.Ctl("apply", rig.Folder(t, rig.Files{"a": "better"}), "--prefix=/p", "--wait")
	isQuiet()
}

func TestARefusalOfSyncDeletesNothingAndOutlastsARestart(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	link := t.TempDir() + "/conf"
	once := func(code int, flags ...string) {
		t.Helper()
		r.Says(code, append([]string{"sync", link, "--prefix=/p", "--once"}, flags...)...)
	}
	r.Write("/p/a", "first", "/p/b", "")
	once(0)
	isQuiet := watchFor(t, link, syscall.IN_DELETE)
	r.Write("/p/a", "good")
	once(0)
	r.Ctl("del", "/p/a")
	once(1, "--check", `test -f "$DATUM_DIR/a"`)
	isQuiet()

	r.Write("/p/a", "bad")
	once(1, "--reload", `! grep bad "$DATUM_DIR/a"`)
	once(1)
	r.FolderHolds(link, rig.Files{"a": "good", "b": ""})
	once(0, "--reload", "true")
}

// watchFor returns a check that none of these events has happened.
func watchFor(t *testing.T, path string, mask uint32) func() {
	events := must.Return[int](t)(syscall.InotifyInit1(syscall.IN_NONBLOCK | syscall.IN_CLOEXEC))
	t.Cleanup(func() { syscall.Close(events) })
	must.Return[int](t)(syscall.InotifyAddWatch(events, path, mask))
	return func() {
		t.Helper()
		if _, err := syscall.Read(events, make([]byte, 4096)); err != syscall.EAGAIN {
			t.Errorf("the watch of %s has got an event: %v", path, err)
		}
	}
}
