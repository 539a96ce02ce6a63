// SPDX-License-Identifier: Apache-2.0

package sync

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// refusesWhenOpen is a check that accepts only the value "good" of the key a. It refuses others behind the gate.
func refusesWhenOpen(g gate) string {
	return `--check=grep -q good "$DATUM_DIR/a" || { ` + g.String() + `; false; }`
}

func TestAnApplicationThatNeverHadKeysFailsNoUnchangedApply(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/shop/a", "1")
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/new")).Await("no key has the prefix")
	r.AwaitApplications("/p/", 1)
	r.Compact()
	r.Ctl("apply", rig.Folder(t, rig.Files{"shop/a": "1"}), "--prefix=/p", "--prune", "--wait")
}

// The key comes and goes faster than a member looks up the history.
func TestASecondRunWaitsForACompactedDelete(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/shop/a", "1", "/p/edge/a", "1")
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/shop", "--name=shop"))
	edge := rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/edge", "--name=edge"))
	r.AwaitTriers("/p/", 2)
	r.Ctl("apply", rig.Folder(t, rig.Files{"edge/b": "1"}), "--prefix=/p", "--wait")
	freeze(edge)
	r.Ctl("del", "/p/edge/b")
	r.Write("/other", "")
	r.Compact()
	again := []string{"apply", rig.Folder(t, rig.Files{"shop/a": "1", "edge/a": "1"}), "--prefix=/p", "--prune", "--wait"}
	r.Has(r.Says(1, append(again, briefly)...), "No answer from edge")
	for _, pattern := range []string{"edge/", "edge/*", "edge/**"} {
		r.Ctl(append(again, "--exclude="+pattern)...)
	}
	thaw(edge)
	r.Has(r.Says(0, again...), "accepted by 2 applications")
}

func TestASecondRunTellsAnEmptiedPrefixFromANewOne(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "1", "/p/emptied/a", "1")
	link := t.TempDir() + "/conf"
	r.Ctl("sync", link, "--prefix=/p/emptied", "--once")
	r.Ctl("del", "/p/emptied/a")
	r.Write("/other", "")
	r.Compact()
	again := []string{"apply", rig.Folder(t, rig.Files{"a": "1"}), "--prefix=/p", "--prune", "--wait"}
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/new", "--name=new"))
	r.AwaitApplications("/p/", 1)
	r.Ctl(again...)
	rig.Start(t, r.Command("sync", link, "--prefix=/p/emptied", "--name=emptied"))
	r.AwaitTriers("/p/", 1)
	r.Has(r.Says(1, again...), "Refused by emptied", "refused by 1 application")

	r.Write("/p/busy/a", "1")
	gate := newGate(t)
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/busy", "--name=busy", "--exec-timeout=5m", "--reload="+gate.String()))
	gate.awaitArrival()
	r.AwaitApplications("/p/", 3)
	r.Ctl("del", "/p/busy/a")
	r.Write("/other", "")
	r.Compact()
	r.Has(r.Says(1, append(again, "--exclude=emptied/", briefly)...), "No answer from busy")
}

func TestASecondRunWaitsForThePrefixOfAMemberThatAnswersLate(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 3)
	r.Write("/p/edge/a", "1", "/p/edge/b", "1")
	late := must.Return[*launcher.Member](t)(r.Follower(t.Context()))
	at := func(member *launcher.Member, words ...string) *rig.Program {
		return rig.Start(t, member.Datumctl().Command(words...))
	}
	edge := at(late, "sync", t.TempDir(), "--prefix=/p/edge", "--name=edge")
	r.AwaitTriers("/p/", 1)
	freeze(edge)
	r.Ctl("del", "/p/edge/b")
	other := r.Members[slices.IndexFunc(r.Members, func(one *launcher.Member) bool { return one != late })]
	must.Succeed(t, late.Pause())
	again := at(other, "apply", rig.Folder(t, rig.Files{"edge/a": "1"}), "--prefix=/p", "--prune", "--wait", "--wait-timeout=8s")
	again.Await("Nothing was written")
	must.Succeed(t, late.Resume())
	again.Await(" edge (")
}

func TestASecondRunOutlastsACompaction(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/slow/a", "1", "/p/late/a", "1")
	gate := newGate(t)
	check := "--check=" + gate.String()
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/slow", "--exec-timeout=5m", check))
	r.AwaitApplications("/p/", 1)
	again := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"slow/a": "1", "late/a": "1"}), "--prefix=/p", "--prune",
		"--wait", "--wait-timeout=5m"))
	again.Await("Nothing was written")
	r.Write("/other", "")
	r.Compact()
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/late", "--exec-timeout=5m", check))
	r.AwaitApplications("/p/", 2)
	awaitListing(r)
	gate.open()
	again.Await("accepted by 2 applications")
}

// The limit makes the look-ups of the prefixes slow.
func TestASecondRunRemembersARefuserThatStopsDuringItsLookUps(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	wanted := rig.Files{}
	var last *rig.Program
	for name := range strings.SplitSeq("efghijklabcd", "") {
		wanted[name+"/k"] = name
		r.Write("/p/"+name+"/k", name)
		last = rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/"+name, "--name="+name, `--check=! grep d "$DATUM_DIR/k"`))
	}
	last.Await("--check has failed")
	r.AwaitApplications("/p/", len(wanted))
	must.Happen(t, "the refusal", func() bool { return strings.Contains(r.Ctl("applications", "/p/d/"), "has failed") })
	r.Ctl("limit", "set", "slow", "--prefix=/p/", "--requests=6")
	again := rig.Start(t, r.Command("apply", rig.Folder(t, wanted), "--prefix=/p", "--prune", "--wait"))
	again.Await("Nothing was written")
	rig.SignalAll([]*rig.Program{last}, syscall.SIGKILL)
	again.Await("Refused by d")
}

func TestASecondRunFailsIfTheFirstIsUndoneMeanwhile(t *testing.T) {
	t.Parallel()
	for name, bad := range map[string]rig.Files{"put": {"a": "bad", "b": "1"}, "delete": {"b": "1"}, "lease": {"b": "1"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := rig.New(t, 1)
			r.Write("/p/a", "good", "/p/b", "1")
			if name == "lease" {
				r.Ctl("put", "/p/a", "good", "--lease", strings.Fields(r.Ctl("lease", "grant", "3600"))[1])
			}
			gate := newGate(t)
			rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", refusesWhenOpen(gate))).Await("Switched")
			r.AwaitTriers("/p/", 1)
			words := []string{"apply", rig.Folder(t, bad), "--prefix=/p", "--prune", "--rollback-on-refusal", "--wait-timeout=5m"}
			first := rig.Start(t, r.Command(words...))
			first.Await("Written")
			second := rig.Start(t, r.Command(words...))
			second.Await("Nothing was written")
			// So it misses the refusal.
			freeze(second)
			gate.open()
			first.Await("It was rolled back")
			thaw(second)
			second.Await(`somebody has changed 1 key ("/p/a") again`)
		})
	}
}

func TestASecondRunFailsIfAStartingApplicationHasSkippedItsKeys(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"listed", "listed compacted", "late", "late compacted", "late put", "writes", "writes compacted",
		"compacted rewritten"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			r := rig.New(t, 1)
			r.Write("/p/x/a", "1", "/p/x/b", "1", "/p/y/a", "1", "/p/unread", "1")
			wanted := rig.Files{"x/a": "1", "x/b": "1", "y/a": "1", "unread": "1"}
			progress := "Nothing was written"
			if strings.Contains(kind, "writes") {
				wanted["x/b"], progress = "2", "Written"
			}
			if !strings.Contains(kind, "put") {
				delete(wanted, "x/a")
				r.Ctl("del", "/p/x/a")
			}
			if strings.Contains(kind, "compacted") {
				r.Write("/other", "")
				r.Compact()
			}
			gate := newGate(t)
			slow := "--check=" + gate.String()
			prefixes := []string{"--prefix=/p/x", "--prefix=/p/y"}
			isLate := strings.Contains(kind, "late")
			if isLate {
				slices.Reverse(prefixes)
			}
			rig.Start(t, r.Command("sync", t.TempDir(), prefixes[0], "--exec-timeout=5m", slow))
			r.AwaitApplications("/p/", 1)
			second := rig.Start(t, r.Command("apply", rig.Folder(t, wanted), "--prefix=/p", "--prune", "--wait", "--wait-timeout=5m"))
			second.Await(progress)
			r.Ctl("apply", rig.Folder(t, rig.Files{"x/a": "back"}), "--prefix=/p", "-m", "Undo revision 3, which was refused")
			if strings.Contains(kind, "rewritten") {
				r.Write("/p/x/a", "again")
			}
			r.Write("/p/x/new", "")
			if isLate {
				rig.Start(t, r.Command("sync", t.TempDir(), prefixes[1]))
				r.AwaitApplications("/p/", 2)
			}
			r.Write("/p/unread", "2")
			gate.open()
			second.Ends(1, "accepted by")
			second.Await(`somebody has changed 1 key ("/p/x/a") again`)
		})
	}
}

func TestASecondRunFindsTheUndoOfTheClusterBetweenTwoCompactions(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/x/a", "good", "/p/x/b", "1", "/p/y/a", "1")
	refusal, slow := newGate(t), newGate(t)
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/y", "--exec-timeout=5m", "--check="+slow.String()))
	r.AwaitApplications("/p/", 1)
	apply := []string{"apply", rig.Folder(t, rig.Files{"x/b": "1", "y/a": "2"}), "--prefix=/p", "--prune", "--rollback-on-refusal", "--wait-timeout=5m"}
	first := rig.Start(t, r.Command(apply...))
	first.Await("Written")
	r.Write("/other", "")
	r.Compact()
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/x", "--exec-timeout=5m", refusesWhenOpen(refusal)))
	r.AwaitApplications("/p/", 2)
	second := rig.Start(t, r.Command(apply...))
	second.Await("Nothing was written")
	freeze(second)
	refusal.open()
	first.Await("Rolled back as")
	slow.open()
	first.Await("It was rolled back")
	r.Write("/p/x/new", "")
	r.Compact()
	thaw(second)
	second.Await(`somebody has changed 2 keys ("/p/x/a", "/p/y/a") again`)
}

func TestANewKeyIsNoUndoneDelete(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "good", "/p/b", "1")
	gate := newGate(t)
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", refusesWhenOpen(gate)))
	r.AwaitTriers("/p/", 1)
	r.Ctl("del", "/p/a")
	r.Write("/other", "")
	r.Compact()
	mend := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"a": "good", "b": "1"}), "--prefix=/p", "--prune", "--wait", "--wait-timeout=5m"))
	mend.Await("Written")
	r.Write("/p/instance", "up")
	gate.open()
	mend.Ends(0, "accepted by")
}

func TestAWaitNoticesAnotherWriteWithItsNumber(t *testing.T) {
	t.Parallel()
	for _, theirs := range []string{"accepted", "refused"} {
		t.Run(theirs, func(t *testing.T) {
			t.Parallel()
			r := rig.New(t, 1)
			r.Write("/p/a", "old")
			_, backup := r.Backup()
			gate := newGate(t)
			check := `--check=! grep -q mine "$DATUM_DIR/a" || ` + gate.String() + `; ! grep refused "$DATUM_DIR/a"`
			rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", check))
			r.AwaitTriers("/p/", 1)
			apply := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"a": "mine"}), "--prefix=/p", "--rollback-on-refusal", "--wait-timeout=5m"))
			apply.Await("Written as revision 3")
			freeze(apply)
			r.KillAll()
			gate.open()
			r.Restore(backup)
			r.Ctl("put", "/p/a", theirs)
			r.Ctl("limit", "set", "slow", "--prefix=/p/", "--requests=1")
			thaw(apply)
			apply.Ends(1, "the cluster was restored")
			r.Ctl("limit", "remove", "slow")
			r.Has(r.Ctl("get", "/p/a"), theirs)
		})
	}
}

func TestAWaitNeedsTheReturnOfEachCanary(t *testing.T) {
	t.Parallel()
	for _, hook := range []string{"--reload", "--health"} {
		t.Run(hook, func(t *testing.T) {
			t.Parallel()
			r := rig.New(t, 1)
			r.Write("/p/a", "old")
			gate := newGate(t)
			hangs := hook + `=grep -q old "$DATUM_DIR/a" || ` + gate.String()
			for range 2 {
				rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", hangs))
			}
			r.AwaitTriers("/p/", 2)
			apply := rollOut(r, "new", "1")
			gate.awaitArrival()
			r.Ctl("rollout", "abort", "1")
			apply.Ends(1, "")
			back := []string{"apply", rig.Folder(t, rig.Files{"a": "old"}), "--prefix=/p", "--wait"}
			r.Has(r.Says(1, append(back, briefly)...), "No answer from sync")
			gate.open()
			r.Has(r.Says(0, back...), "accepted by 2 applications")
		})
	}
}

func TestAWaitNeedsTheReturnOfACanaryThatNeverReportedItsTrial(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "old")
	canary := rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p"))
	r.AwaitTriers("/p/", 1)
	freeze(canary)
	rollOut(r, "new", "1", "--health-timeout=5s").Ends(1, "no sign of health")
	back := []string{"apply", rig.Folder(t, rig.Files{"a": "old"}), "--prefix=/p", "--wait"}
	r.Has(r.Says(1, append(back, briefly)...), "No answer from sync")
	thaw(canary)
	r.Has(r.Says(0, back...), "accepted by 1 application")
}

func TestACompactedDeleteNeedsTheReturnOfACanary(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/x/a", "old", "/p/b", "1")
	gate := newGate(t)
	hangs := `--reload=grep -q old "$DATUM_DIR/a" || ` + gate.String()
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/x", "--exec-timeout=5m", hangs))
	r.AwaitTriers("/p/", 1)
	apply := rig.Start(t, r.Command("put", "/p/x/a", "new", "--rollout=1"))
	gate.awaitArrival()
	r.Ctl("rollout", "abort", "1")
	apply.Ends(1, "")
	r.Ctl("del", "/p/x/a")
	r.Write("/other", "")
	r.Compact()
	r.Has(r.Says(1, "apply", rig.Folder(t, rig.Files{"b": "1"}), "--prefix=/p", "--prune", "--wait", briefly), "No answer from sync")
}

func TestAnAcceptanceCountsWhileTheApplicationLoadsATrial(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "old", "/p/b", "old")
	change, trial := newGate(t), newGate(t)
	reload := fmt.Sprintf(`--reload=case $(cat "$DATUM_DIR/a" "$DATUM_DIR/b") in oldold) ;; oldnew) %v;; *) %v;; esac`, change, trial)
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", reload))
	r.AwaitTriers("/p/", 1)
	apply := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"b": "new"}), "--prefix=/p", "--wait"))
	change.awaitArrival()
	rollOut(r, "new", "1").Await("ollout 1")
	must.Happen(t, "the choice", func() bool { return strings.Contains(r.Ctl("rollout", "show", "1"), "sync@") })
	change.open()
	apply.Ends(0, "accepted by")
}

func TestAnExcludedKeyMayReturnDuringAWait(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "1", "/p/a.lock", "")
	gate := newGate(t)
	check := `--check=[ -e "$DATUM_DIR/a.lock" ] || ` + gate.String()
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", check)).Await("Switched")
	r.AwaitTriers("/p/", 1)
	r.Ctl("del", "/p/a.lock")
	apply := r.Command("apply", rig.Folder(t, rig.Files{"a": "2"}), "--prefix=/p", "--prune", "--exclude=*.lock", "--wait", "--wait-timeout=5m")
	running := rig.Start(t, apply)
	running.Await("Written")
	r.Write("/p/a.lock", "")
	gate.open()
	running.Ends(0, "accepted by")
}

// A wait gives a missing application 7 s to move, and 35 s after a fault of the cluster.
const longerThanAMove = 11 * time.Second

func TestABusyApplicationOutlastsTheRestartOfTheLeader(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "old")
	gate := newGate(t)
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", `--reload=grep -q old "$DATUM_DIR/a" || `+gate.String()))
	r.AwaitTriers("/p/", 1)
	apply := startCountedWait(r, "apply", rig.Folder(t, rig.Files{"a": "new"}), "--prefix=/p", "--rollback-on-refusal", "--wait-timeout=5m")
	gate.awaitArrival()
	must.Succeed(t, r.Member(0).Stop())
	must.Succeed(t, r.Member(0).Restart())
	time.Sleep(longerThanAMove)
	gate.open()
	apply.Await("Revision 3 is accepted by 1 application")
	r.Holds("/p/", rig.Files{"a": "new"})
}

func TestABusyApplicationOutlastsAStallOfTheCluster(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "old")
	gate := newGate(t)
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", "--keepalive-time=1s", "--keepalive-timeout=3s",
		`--reload=grep -q old "$DATUM_DIR/a" || `+gate.String()))
	r.AwaitTriers("/p/", 1)
	apply := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"a": "new"}), "--prefix=/p", "--rollback-on-refusal", "--wait-timeout=5m"))
	apply.Await("Written")
	gate.awaitArrival()
	must.Succeed(t, r.Member(0).Pause())
	time.Sleep(10 * time.Second)
	must.Succeed(t, r.Member(0).Resume())
	time.Sleep(longerThanAMove)
	gate.open()
	apply.Ends(0, "Revision 3 is accepted by")
	r.Holds("/p/", rig.Files{"a": "new"})
}

func TestSyncIsListedWhileItWaitsForAKilledRun(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "1")
	gate := newGate(t)
	words := []string{"sync", t.TempDir() + "/conf", "--prefix=/p", "--exec-timeout=1h"}
	first := rig.Start(t, r.Command(append(words, "--reload="+gate.String())...))
	gate.awaitArrival()
	first.Kill()
	second := rig.Start(t, r.Command(append(words, "--name=second", "--reload=true")...))
	second.Await("of a killed run")
	must.Happen(t, "the report", func() bool { return strings.Contains(r.Ctl("applications", "/p/"), "second") })
	rig.SignalAll([]*rig.Program{second}, syscall.SIGTERM)
	second.Ends(0, "")
}

func TestACommandThatLosesItsLoginDoesNotPromiseThatTheChangeStays(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "good")
	for _, line := range []string{"user add root:old", "user grant-role root root", "user add app:app", "user grant-role app root",
		"auth enable"} {
		r.Ctl(strings.Fields(line)...)
	}
	gate := newGate(t)
	r.Flags = []string{"--user=app:app"}
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", refusesWhenOpen(gate))).Await("Switched")
	r.AwaitApplications("/p/", 1)
	r.Flags = []string{"--user=root:old"}
	apply := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"a": "bad"}), "--prefix=/p", "--rollback-on-refusal", "--wait-timeout=5m"))
	apply.Await("Written")
	r.Flags = []string{"--user=app:app"}
	passwd := r.Command("user", "passwd", "root", "--interactive=false")
	passwd.Stdin = strings.NewReader("new\n")
	must.Succeed(t, passwd.Run())
	apply.Await("The cluster may still roll it back")
	gate.open()
	must.Happen(t, "the undo", func() bool { return r.Ctl("get", "/p/a", "--print-value-only") == "good\n" })
}

func TestASecondRunOfADeleteWaitsLikeTheFirst(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"apply FOLDER --prefix=/p --prune", "rollback /p/ --to=2", "rollback /p/ --undo=3",
		"apply FOLDER --prefix=/p --prune --exclude=edge/* --exclude=!edge/?"} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			r := rig.New(t, 1)
			r.Write("/p/shop/a", "1")
			r.Write("/p/edge/a", "1")
			var followers []*rig.Program
			for _, name := range []string{"shop", "edge"} {
				followers = append(followers, rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/"+name, "--name="+name)))
			}
			r.AwaitTriers("/p/", 2)
			words := strings.Fields(strings.Replace(line, "FOLDER", rig.Folder(t, rig.Files{"shop/a": "1"}), 1) + " --wait")
			freeze(followers[1])
			for range 2 {
				r.Has(r.Says(1, append(words, briefly)...), "No answer from edge")
			}
			thaw(followers[1])
			r.Has(r.Says(1, words...), "Refused by edge")
			r.Compact()
			r.Has(r.Says(1, "apply", rig.Folder(t, rig.Files{"shop/a": "1"}), "--prefix=/p", "--prune", "--wait"), "Refused by edge")
		})
	}
}
