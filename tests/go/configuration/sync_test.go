// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func (r *rig) folderHolds(link string, want files) {
	r.Helper()
	if got := filesIn(r, must.Return[string](r)(filepath.EvalSymlinks(link))); !maps.Equal(got, want) {
		r.Fatalf("%s has %q, want %q", link, got, want)
	}
}

func TestSyncKeepsTheLastGoodFiles(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	home := t.TempDir()
	link := home + "/conf"
	must.Succeed(t, os.Mkdir(link, 0o700))
	good := files{"a": "good", "$(touch run)/;b": "`touch run`"}
	r.ctl("apply", folder(t, good), "--prefix=/p")
	r.write("/p/../escape", "")
	begin := func() *program {
		command := r.command("sync", link, "--prefix=/p", "--check", `! grep unchecked "$DATUM_DIR/a"`,
			"--reload", `cat conf/a >>loaded; [ ! -e crash ] || kill -9 $PPID; ! grep unloadable conf/a`)
		command.Dir = home
		return start(t, command)
	}
	running := begin()
	running.await("Switched to revision 3")
	r.awaitApplications("/p/", 1)
	r.refused("another `datumctl sync`", "sync", link, "--prefix=/p")
	r.refused("no empty folder", "sync", folder(t, good), "--prefix=/p")
	r.has(shell(t, home, "stat -c %a conf/.."), "700")

	for value, flag := range map[string]string{"unchecked": "--check", "unloadable": "--reload"} {
		bad := folder(t, files{"a": value})
		// The second run writes nothing, and must not seem to succeed.
		for range 2 {
			r.refused(flag+" has failed: exit code 1: "+value, "apply", bad, "--prefix=/p", "--wait")
		}
		r.folderHolds(link, good)
	}
	must.Happen(t, "the metric counts the refusal", func() bool {
		return must.Return[float64](t)(r.Member(0).Metric(`datum_applications{state="refusing"}`)) == 1
	})
	r.ctl("del", "/p/", "--prefix")
	running.await(`no key has the prefix "/p/"`)
	r.killAll()
	running.await("The files stay")
	r.folderHolds(link, good)

	// A crash between the switch and the end of the reload must not lose the reload.
	must.Succeed(t, r.RestartAll())
	shell(t, home, "touch crash")
	r.ctl("put", "/p/a", "new")
	running.command.Wait()
	shell(t, home, "rm crash")
	running = begin()
	running.await("Switched to")
	r.folderHolds(link, files{"a": "new"})
	must.Succeed(t, running.command.Process.Signal(syscall.SIGTERM))
	must.Succeed(t, running.command.Wait())
	r.ctl("sync", link, "--prefix=/p", "--once", "--reload=false")
	if got := shell(t, home, "ls; cat loaded"); got != "conf\nloaded\ngoodunloadablegoodnewnew" {
		t.Fatal(got)
	}
	r.refused("no end within 50ms", "sync", home+"/slow", "--prefix=/p", "--once", "--check=sleep 600", "--exec-timeout=50ms")
}

func TestSyncLoadsAChangeThatSomebodyHasAlreadyMadeInItsFolder(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	home := t.TempDir()
	once := []string{"sync", home + "/conf", "--prefix=/p", "--once", "--reload=cd " + home + "; cat conf/* >>loaded"}
	r.write("/p/a", "1")
	r.ctl(once...)
	// As 0.3 has left the folder.
	shell(t, home, "rm -f .conf.datum/*.digest")
	r.ctl(once...)
	for _, edit := range []string{"printf 2 >conf/a", "printf 3 >conf/b", "rm conf/a"} {
		shell(t, home, edit+"; rm -rf copy; cp -rL conf copy")
		r.ctl("apply", home+"/copy", "--prefix=/p", "--prune", "--yes")
		r.ctl(once...)
		r.ctl(once...)
	}
	if got := shell(t, home, "cat loaded"); got != "12233" {
		t.Fatal(got)
	}
}

func TestSyncFallsBackToTheGoodFilesWithoutEdits(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "1", "/p/b", "1")
	command := r.command("sync", "live", "--prefix=/p", "--reload=! grep bad live/a && echo $(cat live/*) >>loaded")
	command.Dir = t.TempDir()
	start(t, command)
	r.awaitTriers("/p/", 1)
	for i, edit := range []string{"printf draft >live/b", "printf draft >live/c", "rm live/b"} {
		shell(t, command.Dir, edit)
		r.refused("--reload has failed", "apply", folder(t, files{"a": fmt.Sprint("bad", i)}), "--prefix=/p", "--wait")
	}
	if got := shell(t, command.Dir, "cat loaded"); got != strings.Repeat("11\n", 4) {
		t.Fatal(got)
	}
}

func TestSyncFallsBackWithWhatAnOwedReloadHasWritten(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	home := t.TempDir()
	for _, value := range []string{"1", "2"} {
		r.write("/p/a", value)
		r.ctl("sync", home+"/live", "--prefix=/p", "--once")
	}
	command := r.command("sync", "live", "--prefix=/p", "--reload=! grep bad live/a && { [ -e ran ] || touch ran live/made; }")
	command.Dir = home
	start(t, command)
	r.awaitTriers("/p/", 1)
	r.refused("--reload has failed", "apply", folder(t, files{"a": "bad"}), "--prefix=/p", "--wait")
	r.folderHolds(home+"/live", files{"a": "2", "made": ""})
}

func TestSyncOnceDiesWithoutAReader(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "1")
	command := r.commandWithSignals("sync", t.TempDir()+"/live", "--prefix=/p", "--once")
	command.Stdout = closedPipe(t)
	r.has(fmt.Sprint(command.Run()), syscall.SIGPIPE.String())
}

func TestSyncPrintsAgainForTheNextReaderOfItsPipe(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	home := t.TempDir()
	pipe := home + "/log"
	must.Succeed(t, syscall.Mkfifo(pipe, 0o600))
	openReader := func() *os.File { return must.Return[*os.File](t)(os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0)) }
	first := openReader()
	writer := must.Return[*os.File](t)(os.OpenFile(pipe, os.O_WRONLY, 0))
	must.Succeed(t, first.Close())
	r.write("/p/a", "1")
	command := r.commandWithSignals("sync", home+"/live", "--prefix=/p")
	command.Stdout = writer
	must.Succeed(t, command.Start())
	defer command.Process.Kill()
	must.Succeed(t, writer.Close())
	r.awaitTriers("/p/", 1)
	second := openReader()
	defer second.Close()
	r.ctl("apply", folder(t, files{"a": "2"}), "--prefix=/p", "--wait")
	must.Succeed(t, command.Process.Signal(syscall.SIGTERM))
	must.Succeed(t, command.Wait())
	r.has(string(must.Return[[]byte](t)(io.ReadAll(second))), "Switched to revision 3")
}

func TestSyncAcceptsNoFilesThatItsProgramHasNotLoaded(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	home := t.TempDir()
	once := []string{"sync", home + "/conf", "--prefix=/p", "--once"}
	reloading := append(slices.Clone(once), "--reload=cd "+home+"; cat conf/a >>loaded; [ ! -e down ]")
	for _, value := range []string{"1", "2"} {
		r.write("/p/a", value)
		r.ctl(once...)
	}
	r.ctl(reloading...)
	shell(t, home, "touch down")
	r.write("/p/a", "3")
	r.refused("--reload", reloading...)
	r.write("/p/a", "2")
	r.refused("--reload", reloading...)
	shell(t, home, "rm down")
	r.ctl(reloading...)
	r.ctl(reloading...)
	if got := shell(t, home, "cat loaded"); got != "23222" {
		t.Fatal(got)
	}
}

func TestAReaderOfASyncedFolderSeesWholeRevisions(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	link := t.TempDir() + "/conf"
	r.write("/p/a", "0", "/p/z", "0")
	start(t, r.command("sync", link, "--prefix=/p")).await("Switched")
	for i := range 30 {
		next := fmt.Sprint(i + 1)
		r.write("/p/a", next, "/p/z", next)
		must.Happen(t, "the switch", func() bool {
			seen := filesIn(t, must.Return[string](t)(filepath.EvalSymlinks(link)))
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
	r := newRig(t, 1)
	link := t.TempDir() + "/conf"
	r.write("/p/a", "0", "/p/inner/a", "0")
	start(t, r.command("sync", link, "--prefix=/p", "--check", `! grep bad "$DATUM_DIR/a"`)).await("Switched")
	r.awaitApplications("/p/", 1)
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
		r.refused("--check", "apply", folder(t, files{"a": "bad"}), "--prefix=/p", "--wait")
		r.ctl("apply", folder(t, files{"a": next, "inner/a": next}), "--prefix=/p", "--wait")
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
	r := newRig(t, 1)
	home := t.TempDir()
	once := []string{"sync", home + "/conf", "--prefix=/p", "--once", "--check",
		`cd "$DATUM_DIR" && ! grep -r bad . && echo "$DATUM_DIR" >where && ln -s nowhere link && chmod 750 .`}
	var found []string
	// A name changes between a file and a folder while the folders take turns.
	for _, name := range []string{"a", "a", "a/b", "a/b", "a", "c"} {
		r.ctl("del", "/p/", "--prefix")
		r.write("/p/"+name, "good")
		r.ctl(once...)
		found = append(found, must.Return[string](t)(filepath.EvalSymlinks(home+"/conf")))
		if got := shell(t, home, `cd conf; stat -c %a .; find . -type f | sort; cat "$(cat where)/`+name+`"`); got != "750\n./"+name+"\n./where\ngood" {
			t.Fatalf("%s: %q", name, got)
		}
		r.write("/p/"+name, "bad")
		r.refused("--check", once...)
		if got := shell(t, home, "grep -r bad "+strings.Join(found, " ")+" || true"); got != "" {
			t.Fatalf("a program that has resolved the link can read %s", got)
		}
		if got := shell(t, home, "find .conf.datum -type f"); strings.Count(got, "\n") > 4 {
			t.Fatalf("%s are more than two copies of two files", got)
		}
	}
}

func TestSyncReplacesAFolderThatWasDeleted(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	home := t.TempDir()
	must.Succeed(t, os.Mkdir(home+"/conf", 0o710))
	r.write("/p/a", "0")
	start(t, r.command("sync", home+"/conf", "--prefix=/p")).await("Switched")
	r.awaitApplications("/p/", 1)
	shell(t, home, "rm -r conf .conf.datum")
	r.ctl("apply", folder(t, files{"a": "1"}), "--prefix=/p", "--wait")
	r.has(shell(t, home, "stat -c %a conf/..; cat conf/a"), "710\n1")
	r.refused("another `datumctl sync`", "sync", home+"/conf", "--prefix=/p")
}

func TestACompactionHidesNoApplicationThatLags(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	home := t.TempDir()
	counts := func(state string, want float64) {
		must.Happen(t, "the count of "+state, func() bool {
			return must.Return[float64](t)(r.Member(0).Metric(`datum_applications{state="`+state+`"}`)) == want
		})
	}
	r.write("/p/a", "0", "/q/a", "0")
	hanging := start(t, r.command("sync", home+"/p", "--prefix=/p"))
	hanging.await("Switched")
	counts("current", 1)
	signalAll([]*program{hanging}, syscall.SIGSTOP)
	r.write("/p/a", "1")
	r.write("/other", "1")
	r.ctl("compaction", "4")
	// A count that has the second application was made after the compaction.
	start(t, r.command("sync", home+"/q", "--prefix=/q", "--check=false"))
	counts("refusing", 1)
	if current := must.Return[float64](t)(r.Member(0).Metric(`datum_applications{state="current"}`)); current != 0 {
		t.Fatal("the application that hangs counts as current")
	}
}

func TestAProgramThatAReloadStartsOutlivesItsOutput(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	home := t.TempDir()
	r.write("/p/a", "0")
	r.ctl("sync", home+"/conf", "--prefix=/p", "--once", "--reload",
		"cd "+home+"; (for i in $(seq 900); do [ -e go ] || sleep 0.1; done; seq 100000 && touch lives) &")
	shell(t, home, "touch go")
	must.Happen(t, "the program goes on", func() bool { _, err := os.Stat(home + "/lives"); return err == nil })
}

func TestWaitConcernsOnlyTheFollowersOfChangedKeysAndKeepsToRights(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3)
	r.write("/p/eu/a", "1", "/p/us/a", "1", "/p/password", "hidden")
	for _, line := range []string{"user add root:root", "user grant-role root root", "user add eu:eu", "role add eu",
		"user grant-role eu eu", "role grant-permission eu readwrite /p/eu/ --prefix", "auth enable"} {
		r.ctl(strings.Fields(line)...)
	}
	const root, eu = "--user=root:root", "--user=eu:eu"
	r.flags = []string{root}
	start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--name=wide\x1b", "--check", `cd "$DATUM_DIR"; cat password; ! grep bad eu/a`))
	frozen := start(t, r.command("sync", t.TempDir(), "--prefix=/p/us", "--name=us"))
	r.awaitApplications("/p/", 2)
	signalAll([]*program{frozen}, syscall.SIGSTOP)
	r.has(r.ctl("apply", folder(t, files{"eu/a": "2", "us/a": "1"}), "--prefix=/p", "--wait"), "accepted by 1 application\n")
	r.has(r.says(1, "apply", folder(t, files{"a": "2"}), "--prefix=/p/us", "--rollback-on-refusal", "--wait-timeout=100ms"),
		"No answer from us (root at ", "The change stays")

	r.flags = []string{eu}
	r.refused("permission denied", "applications", "/p/")
	r.refused("permission denied", "sync", t.TempDir(), "--prefix=/p")
	r.has(r.says(1, "apply", folder(t, files{"a": "bad"}), "--prefix=/p/eu", "--wait"), `Refused by wide\x1b`, "may not read all")
	if listed := r.ctl("applications", "/p/eu/", "--write-out=json"); strings.Contains(listed, "hidden") {
		t.Fatal(listed)
	}
	r.flags = []string{root}
	r.has(r.ctl("applications", "/p/eu/"), "hiddenbad")
}

func TestAChangeThatHasNotArrivedIsNotCalledAccepted(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "good")
	follower := []*program{start(t, r.command("sync", t.TempDir(), "--prefix=/p"))}
	follower[0].await("Switched")
	r.awaitApplications("/p/", 1)
	r.refused("cannot write a/b", "apply", folder(t, files{"a/b": "1"}), "--prefix=/p", "--rollback-on-refusal")
	signalAll(follower, syscall.SIGSTOP)
	apply := start(t, r.command("apply", folder(t, files{"a": "never seen"}), "--prefix=/p", "--wait"))
	apply.await("Written")
	r.write("/p/a", "later")
	signalAll(follower, syscall.SIGCONT)
	apply.await(`Error: somebody has changed 1 key ("/p/a") again`)
}

func TestAChangeThatKillsItsApplicationIsRolledBack(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "good")
	start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--check", `grep good "$DATUM_DIR/a" || kill -9 $PPID`))
	r.awaitApplications("/p/", 1)
	r.has(r.says(1, "apply", folder(t, files{"a": "deadly", "b": ""}), "--prefix=/p", "--rollback-on-refusal"), "Gone without an answer")
	r.holds("/p/", files{"a": "good"})
}

func TestEachCommandTakesARefusedChangeBack(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "bad")
	r.write("/p/a", "good", "/p/b", "kept", "/q/a", "bad")
	start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--check", `grep good "$DATUM_DIR/a"`)).await("Switched")
	r.awaitApplications("/p/", 1)
	for _, line := range []string{"rollback /p/ --to=2", "rollback /p/ --undo=3", "copy /q /p --prune"} {
		r.has(r.says(1, append(strings.Fields(line), "--rollback-on-refusal")...), "It was rolled back")
		r.holds("/p/", files{"a": "good", "b": "kept"})
	}
}

func TestReportsAreBoundedAndStayOutOfTheLog(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.ctl("apply", folder(t, files{"a": "1"}), "--prefix=/p")
	before := r.logIndex()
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
	r.has(report(make([]byte, 4097)), "up to 4096 bytes")
	r.has(report(slices.Repeat([][]byte{{'a'}}, 17)...), "1 to 16 prefixes")
	r.has(report([]byte("/p/")), "result")
	if listed := r.ctl("applications"); strings.Count(listed, "é") != 128 || strings.Count(listed, "ü") != 512 || r.logIndex() != before {
		t.Fatalf("the index was %d, and is %d: %s", before, r.logIndex(), listed)
	}
}

func TestSyncDatesEachChangeInALaterSecond(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	link := t.TempDir() + "/conf"
	last := int64(0)
	for i := range 5 {
		r.write("/p/a", fmt.Sprint(i))
		r.ctl("sync", link, "--prefix=/p", "--once")
		second := must.Return[os.FileInfo](t)(os.Stat(link + "/a")).ModTime().Unix()
		if second <= last {
			t.Fatalf("change %d has the time %d, after %d", i, second, last)
		}
		last = second
	}
}

func TestAnApplicationLagsBehindACompactedDelete(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "1", "/p/b", "1")
	counts := func(state string) {
		must.Happen(t, "the state "+state, func() bool {
			count, err := r.Member(0).Metric(`datum_applications{state="` + state + `"}`)
			return err == nil && count == 1
		})
	}
	running := start(t, r.command("sync", t.TempDir()+"/conf", "--prefix=/p"))
	counts("current")
	signalAll([]*program{running}, syscall.SIGSTOP)
	r.ctl("del", "/p/b")
	r.write("/other", "")
	r.compact()
	counts("lagging")
}

// fsnotify drops the watch of a file that is renamed, under any of its names.
func TestSyncRenamesNoFileThatIsInUse(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	link := t.TempDir() + "/conf"
	r.write("/p/a", "good")
	start(t, r.command("sync", link, "--prefix=/p", "--check", `! grep bad "$DATUM_DIR/a"`)).await("Switched")
	r.awaitApplications("/p/", 1)
	isQuiet := watchFor(t, link+"/a", syscall.IN_MOVE_SELF)
	r.refused("--check has failed", "apply", folder(t, files{"a": "bad"}), "--prefix=/p", "--wait")
	must.Happen(t, "the refused file is gone", func() bool { return shell(t, link, "grep -rs bad .. || true") == "" })
	r.ctl("apply", folder(t, files{"a": "better"}), "--prefix=/p", "--wait")
	isQuiet()
}

func TestARefusalOfSyncDeletesNothingAndOutlastsARestart(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	link := t.TempDir() + "/conf"
	once := func(code int, flags ...string) {
		t.Helper()
		r.says(code, append([]string{"sync", link, "--prefix=/p", "--once"}, flags...)...)
	}
	r.write("/p/a", "first", "/p/b", "")
	once(0)
	isQuiet := watchFor(t, link, syscall.IN_DELETE)
	r.write("/p/a", "good")
	once(0)
	r.ctl("del", "/p/a")
	once(1, "--check", `test -f "$DATUM_DIR/a"`)
	isQuiet()

	r.write("/p/a", "bad")
	once(1, "--reload", `! grep bad "$DATUM_DIR/a"`)
	once(1)
	r.folderHolds(link, files{"a": "good", "b": ""})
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
