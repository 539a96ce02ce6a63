// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// refusesWhenOpen is a check that accepts only the value "good" of the key a, and hangs until the gate exists.
func refusesWhenOpen(gate string) string {
	return `--check=grep -q good "$DATUM_DIR/a" || { until [ -e ` + gate + ` ]; do sleep .1; done; false; }`
}

func TestAnApplicationThatNeverHadKeysFailsNoUnchangedApply(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/shop/a", "1")
	start(t, r.command("sync", t.TempDir(), "--prefix=/p/new")).await("no key has the prefix")
	r.awaitApplications("/p/", 1)
	r.compact()
	r.ctl("apply", folder(t, files{"shop/a": "1"}), "--prefix=/p", "--prune", "--wait")
}

// The key comes and goes faster than a member looks up the history.
func TestASecondRunWaitsForACompactedDelete(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/shop/a", "1", "/p/edge/a", "1")
	start(t, r.command("sync", t.TempDir(), "--prefix=/p/shop", "--name=shop"))
	edge := []*program{start(t, r.command("sync", t.TempDir(), "--prefix=/p/edge", "--name=edge"))}
	r.awaitTriers("/p/", 2)
	r.ctl("apply", folder(t, files{"edge/b": "1"}), "--prefix=/p", "--wait")
	signalAll(edge, syscall.SIGSTOP)
	r.ctl("del", "/p/edge/b")
	r.write("/other", "")
	r.compact()
	again := []string{"apply", folder(t, files{"shop/a": "1", "edge/a": "1"}), "--prefix=/p", "--prune", "--wait"}
	r.has(r.says(1, append(again, "--wait-timeout=2s")...), "No answer from edge")
	for _, pattern := range []string{"edge/", "edge/*", "edge/**"} {
		r.ctl(append(again, "--exclude="+pattern)...)
	}
	signalAll(edge, syscall.SIGCONT)
	r.has(r.says(0, again...), "accepted by 2 applications")
}

func TestASecondRunTellsAnEmptiedPrefixFromANewOne(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "1", "/p/emptied/a", "1")
	link := t.TempDir() + "/conf"
	r.ctl("sync", link, "--prefix=/p/emptied", "--once")
	r.ctl("del", "/p/emptied/a")
	r.write("/other", "")
	r.compact()
	again := []string{"apply", folder(t, files{"a": "1"}), "--prefix=/p", "--prune", "--wait"}
	start(t, r.command("sync", t.TempDir(), "--prefix=/p/new", "--name=new"))
	r.awaitApplications("/p/", 1)
	r.ctl(again...)
	start(t, r.command("sync", link, "--prefix=/p/emptied", "--name=emptied"))
	r.awaitTriers("/p/", 1)
	r.has(r.says(1, again...), "Refused by emptied", "refused by 1 application")

	r.write("/p/busy/a", "1")
	gate := t.TempDir()
	start(t, r.command("sync", t.TempDir(), "--prefix=/p/busy", "--name=busy", "--exec-timeout=5m", "--reload=while [ -e "+gate+" ]; do sleep .1; done"))
	r.awaitApplications("/p/", 3)
	r.ctl("del", "/p/busy/a")
	r.write("/other", "")
	r.compact()
	r.has(r.says(1, append(again, "--exclude=emptied/", "--wait-timeout=2s")...), "No answer from busy")
}

func TestASecondRunWaitsForThePrefixOfAMemberThatAnswersLate(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3)
	r.write("/p/edge/a", "1", "/p/edge/b", "1")
	late := must.Return[*launcher.Member](t)(r.Follower(t.Context()))
	at := func(member *launcher.Member, words ...string) *program {
		return start(t, exec.Command(os.Getenv("DATUMCTL"), append(words, "--endpoints="+member.Endpoint(),
			"--dial-timeout=30s", "--command-timeout=60s")...))
	}
	edge := at(late, "sync", t.TempDir(), "--prefix=/p/edge", "--name=edge")
	r.awaitTriers("/p/", 1)
	signalAll([]*program{edge}, syscall.SIGSTOP)
	r.ctl("del", "/p/edge/b")
	other := r.Members[slices.IndexFunc(r.Members, func(one *launcher.Member) bool { return one != late })]
	must.Succeed(t, late.Pause())
	again := at(other, "apply", folder(t, files{"edge/a": "1"}), "--prefix=/p", "--prune", "--wait", "--wait-timeout=8s")
	again.await("Nothing was written")
	must.Succeed(t, late.Resume())
	again.await(" edge (")
}

func TestASecondRunOutlastsACompaction(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/slow/a", "1", "/p/late/a", "1")
	gate := t.TempDir()
	check := "--check=until [ -e " + gate + "/open ]; do sleep .1; done"
	start(t, r.command("sync", t.TempDir(), "--prefix=/p/slow", "--exec-timeout=5m", check))
	r.awaitApplications("/p/", 1)
	again := start(t, r.command("apply", folder(t, files{"slow/a": "1", "late/a": "1"}), "--prefix=/p", "--prune",
		"--wait", "--wait-timeout=5m"))
	again.await("Nothing was written")
	r.write("/other", "")
	r.compact()
	start(t, r.command("sync", t.TempDir(), "--prefix=/p/late", "--exec-timeout=5m", check))
	r.awaitApplications("/p/", 2)
	// The command lists the applications at least twice a second.
	time.Sleep(time.Second)
	must.Succeed(t, os.WriteFile(gate+"/open", nil, 0o600))
	again.await("accepted by 2 applications")
}

// The limit makes the look-ups of the prefixes slow.
func TestASecondRunRemembersARefuserThatStopsDuringItsLookUps(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	wanted := files{}
	var last *program
	for _, name := range strings.Split("efghijklabcd", "") {
		wanted[name+"/k"] = name
		r.write("/p/"+name+"/k", name)
		last = start(t, r.command("sync", t.TempDir(), "--prefix=/p/"+name, "--name="+name, `--check=! grep d "$DATUM_DIR/k"`))
	}
	last.await("--check has failed")
	r.awaitApplications("/p/", len(wanted))
	must.Happen(t, "the refusal", func() bool { return strings.Contains(r.ctl("applications", "/p/d/"), "has failed") })
	r.ctl("limit", "set", "slow", "--prefix=/p/", "--requests=6")
	again := start(t, r.command("apply", folder(t, wanted), "--prefix=/p", "--prune", "--wait"))
	again.await("Nothing was written")
	signalAll([]*program{last}, syscall.SIGKILL)
	again.await("Refused by d")
}

func TestASecondRunFailsIfTheFirstIsUndoneMeanwhile(t *testing.T) {
	t.Parallel()
	for name, bad := range map[string]files{"put": {"a": "bad", "b": "1"}, "delete": {"b": "1"}, "lease": {"b": "1"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, 1)
			r.write("/p/a", "good", "/p/b", "1")
			if name == "lease" {
				r.ctl("put", "/p/a", "good", "--lease", strings.Fields(r.ctl("lease", "grant", "3600"))[1])
			}
			gate := t.TempDir() + "/open"
			start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", refusesWhenOpen(gate))).await("Switched")
			r.awaitTriers("/p/", 1)
			words := []string{"apply", folder(t, bad), "--prefix=/p", "--prune", "--rollback-on-refusal", "--wait-timeout=5m"}
			first := start(t, r.command(words...))
			first.await("Written")
			second := start(t, r.command(words...))
			second.await("Nothing was written")
			// So it misses the refusal.
			signalAll([]*program{second}, syscall.SIGSTOP)
			must.Succeed(t, os.WriteFile(gate, nil, 0o600))
			first.await("It was rolled back")
			signalAll([]*program{second}, syscall.SIGCONT)
			second.await(`somebody has changed 1 key ("/p/a") again`)
		})
	}
}

func TestASecondRunFailsIfAStartingApplicationHasSkippedItsKeys(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"listed", "listed compacted", "late", "late compacted", "late put", "writes", "writes compacted",
		"compacted rewritten", "writes erased", "late erased", "late put leaves"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, 1)
			r.write("/p/x/a", "1", "/p/x/b", "1", "/p/y/a", "1", "/p/unread", "1")
			wanted := files{"x/a": "1", "x/b": "1", "y/a": "1", "unread": "1"}
			progress := "Nothing was written"
			if strings.Contains(kind, "writes") {
				wanted["x/b"], progress = "2", "Written"
			}
			if !strings.Contains(kind, "put") {
				delete(wanted, "x/a")
				r.ctl("del", "/p/x/a")
			}
			if strings.Contains(kind, "compacted") {
				r.write("/other", "")
				r.compact()
			}
			gate := t.TempDir()
			slow := "--check=while [ -e " + gate + " ]; do sleep .1; done"
			prefixes := []string{"--prefix=/p/x", "--prefix=/p/y"}
			isLate := strings.Contains(kind, "late")
			if isLate {
				slices.Reverse(prefixes)
			}
			start(t, r.command("sync", t.TempDir(), prefixes[0], "--exec-timeout=5m", slow))
			r.awaitApplications("/p/", 1)
			second := start(t, r.command("apply", folder(t, wanted), "--prefix=/p", "--prune", "--wait", "--wait-timeout=5m"))
			second.await(progress)
			r.ctl("apply", folder(t, files{"x/a": "back"}), "--prefix=/p", "-m", "Undo revision 3, which was refused")
			if strings.Contains(kind, "rewritten") {
				r.write("/p/x/a", "again")
			}
			r.write("/p/x/new", "")
			if strings.Contains(kind, "erased") {
				r.compact()
			}
			if isLate {
				late := start(t, r.command("sync", t.TempDir(), prefixes[1]))
				r.awaitApplications("/p/", 2)
				if strings.Contains(kind, "leaves") {
					r.awaitTriers("/p/x/", 1)
					// The command lists the applications at least twice a second.
					time.Sleep(5 * time.Second)
					late.kill()
				}
			}
			r.write("/p/unread", "2")
			must.Succeed(t, os.Remove(gate))
			second.ends(1, "accepted by")
			second.await(`somebody has changed 1 key ("/p/x/a") again`)
		})
	}
}

func TestASecondRunFindsTheUndoOfTheClusterBetweenTwoCompactions(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/x/a", "good", "/p/x/b", "1", "/p/y/a", "1")
	refusal, slow := t.TempDir()+"/open", t.TempDir()
	start(t, r.command("sync", t.TempDir(), "--prefix=/p/y", "--exec-timeout=5m", "--check=while [ -e "+slow+" ]; do sleep .1; done"))
	r.awaitApplications("/p/", 1)
	apply := []string{"apply", folder(t, files{"x/b": "1", "y/a": "2"}), "--prefix=/p", "--prune", "--rollback-on-refusal", "--wait-timeout=5m"}
	first := start(t, r.command(apply...))
	first.await("Written")
	r.write("/other", "")
	r.compact()
	start(t, r.command("sync", t.TempDir(), "--prefix=/p/x", "--exec-timeout=5m", refusesWhenOpen(refusal)))
	r.awaitApplications("/p/", 2)
	second := start(t, r.command(apply...))
	second.await("Nothing was written")
	signalAll([]*program{second}, syscall.SIGSTOP)
	must.Succeed(t, os.WriteFile(refusal, nil, 0o600))
	first.await("Rolled back as")
	must.Succeed(t, os.Remove(slow))
	first.await("It was rolled back")
	r.write("/p/x/new", "")
	r.compact()
	signalAll([]*program{second}, syscall.SIGCONT)
	second.await(`somebody has changed 2 keys ("/p/x/a", "/p/y/a") again`)
}

func TestANewKeyIsNoUndoneDelete(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "good", "/p/b", "1")
	gate := t.TempDir() + "/open"
	start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", refusesWhenOpen(gate)))
	r.awaitTriers("/p/", 1)
	r.ctl("del", "/p/a")
	r.write("/other", "")
	r.compact()
	mend := start(t, r.command("apply", folder(t, files{"a": "good", "b": "1"}), "--prefix=/p", "--prune", "--wait", "--wait-timeout=5m"))
	mend.await("Written")
	r.write("/p/instance", "up")
	must.Succeed(t, os.WriteFile(gate, nil, 0o600))
	mend.ends(0, "accepted by")
}

func TestAWaitNoticesAnotherWriteWithItsNumber(t *testing.T) {
	t.Parallel()
	for _, theirs := range []string{"accepted", "refused"} {
		t.Run(theirs, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, 1)
			r.write("/p/a", "old")
			_, backup := r.backup()
			gate := t.TempDir() + "/open"
			check := `--check=! grep -q mine "$DATUM_DIR/a" || until [ -e ` + gate + ` ]; do sleep .1; done; ! grep refused "$DATUM_DIR/a"`
			start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", check))
			r.awaitTriers("/p/", 1)
			apply := start(t, r.command("apply", folder(t, files{"a": "mine"}), "--prefix=/p", "--rollback-on-refusal", "--wait-timeout=5m"))
			apply.await("Written as revision 3")
			signalAll([]*program{apply}, syscall.SIGSTOP)
			r.killAll()
			must.Succeed(t, os.WriteFile(gate, nil, 0o600))
			r.restore(backup)
			r.ctl("put", "/p/a", theirs)
			r.ctl("limit", "set", "slow", "--prefix=/p/", "--requests=1")
			signalAll([]*program{apply}, syscall.SIGCONT)
			apply.ends(1, "the cluster was restored")
			r.ctl("limit", "remove", "slow")
			r.has(r.ctl("get", "/p/a"), theirs)
		})
	}
}

func TestAWaitNeedsTheReturnOfEachCanary(t *testing.T) {
	t.Parallel()
	for _, hook := range []string{"--reload", "--health"} {
		t.Run(hook, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, 1)
			r.write("/p/a", "old")
			gate := t.TempDir()
			hangs := hook + `=grep -q old "$DATUM_DIR/a" || { touch ` + gate + `/hangs; until [ -e ` + gate + `/open ]; do sleep .1; done; }`
			for range 2 {
				start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", hangs))
			}
			r.awaitTriers("/p/", 2)
			apply := r.rollOut("new", "1")
			must.Happen(t, "the canary hangs", func() bool { _, err := os.Stat(gate + "/hangs"); return err == nil })
			r.ctl("rollout", "abort", "1")
			apply.ends(1, "")
			back := []string{"apply", folder(t, files{"a": "old"}), "--prefix=/p", "--wait"}
			r.has(r.says(1, append(back, "--wait-timeout=2s")...), "No answer from sync")
			must.Succeed(t, os.WriteFile(gate+"/open", nil, 0o600))
			r.has(r.says(0, back...), "accepted by 2 applications")
		})
	}
}

func TestAWaitNeedsTheReturnOfACanaryThatNeverReportedItsTrial(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "old")
	canary := start(t, r.command("sync", t.TempDir(), "--prefix=/p"))
	r.awaitTriers("/p/", 1)
	signalAll([]*program{canary}, syscall.SIGSTOP)
	r.rollOut("new", "1", "--health-timeout=5s").ends(1, "no sign of health")
	back := []string{"apply", folder(t, files{"a": "old"}), "--prefix=/p", "--wait"}
	r.has(r.says(1, append(back, "--wait-timeout=2s")...), "No answer from sync")
	signalAll([]*program{canary}, syscall.SIGCONT)
	r.has(r.says(0, back...), "accepted by 1 application")
}

func TestACompactedDeleteNeedsTheReturnOfACanary(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/x/a", "old", "/p/b", "1")
	gate := t.TempDir()
	hangs := `--reload=grep -q old "$DATUM_DIR/a" || { touch ` + gate + `/hangs; while [ -e ` + gate + ` ]; do sleep .1; done; }`
	start(t, r.command("sync", t.TempDir(), "--prefix=/p/x", "--exec-timeout=5m", hangs))
	r.awaitTriers("/p/", 1)
	apply := start(t, r.command("put", "/p/x/a", "new", "--rollout=1"))
	must.Happen(t, "the canary hangs", func() bool { _, err := os.Stat(gate + "/hangs"); return err == nil })
	r.ctl("rollout", "abort", "1")
	apply.ends(1, "")
	r.ctl("del", "/p/x/a")
	r.write("/other", "")
	r.compact()
	r.has(r.says(1, "apply", folder(t, files{"b": "1"}), "--prefix=/p", "--prune", "--wait", "--wait-timeout=2s"), "No answer from sync")
}

func TestAnAcceptanceCountsWhileTheApplicationLoadsATrial(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "old", "/p/b", "old")
	gates := t.TempDir()
	reload := `--reload=until [ -e "` + gates + `/$(cat "$DATUM_DIR/a" "$DATUM_DIR/b")" ] || [ ! -e ` + gates + ` ]; do sleep .1; done`
	must.Succeed(t, os.WriteFile(gates+"/oldold", nil, 0o600))
	start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", reload))
	r.awaitTriers("/p/", 1)
	apply := start(t, r.command("apply", folder(t, files{"b": "new"}), "--prefix=/p", "--wait", "--wait-timeout=20s"))
	apply.await("Written")
	r.rollOut("new", "1").await("ollout 1")
	must.Happen(t, "the choice", func() bool { return strings.Contains(r.ctl("rollout", "show", "1"), "sync@") })
	must.Succeed(t, os.WriteFile(gates+"/oldnew", nil, 0o600))
	apply.ends(0, "accepted by")
}

func TestAnExcludedKeyMayReturnDuringAWait(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "1", "/p/a.lock", "")
	gate := t.TempDir() + "/open"
	check := `--check=[ -e "$DATUM_DIR/a.lock" ] || until [ -e ` + gate + ` ]; do sleep .1; done`
	start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", check)).await("Switched")
	r.awaitTriers("/p/", 1)
	r.ctl("del", "/p/a.lock")
	apply := r.command("apply", folder(t, files{"a": "2"}), "--prefix=/p", "--prune", "--exclude=*.lock", "--wait", "--wait-timeout=5m")
	running := start(t, exec.Command("sh", append([]string{"-c", `"$@"; echo "exit code $?"`, "sh"}, apply.Args...)...))
	running.await("Written")
	r.write("/p/a.lock", "")
	must.Succeed(t, os.WriteFile(gate, nil, 0o600))
	running.await("exit code 0")
}

func TestABusyApplicationOutlastsTheRestartOfTheLeader(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "old")
	link := t.TempDir() + "/conf"
	start(t, r.command("sync", link, "--prefix=/p", `--reload=grep -q old "$DATUM_DIR/a" || sleep 12`)).await("Switched")
	r.awaitApplications("/p/", 1)
	applied := func() float64 {
		return must.Return[float64](t)(r.Member(0).Metric("etcd_server_proposals_applied_total"))
	}
	before := applied()
	apply := start(t, r.command("apply", folder(t, files{"a": "new"}), "--prefix=/p", "--rollback-on-refusal", "--wait-timeout=5m"))
	apply.await("Written")
	must.Happen(t, "the switch", func() bool { return shell(t, link, "cat a") == "new" })
	must.Happen(t, "the leader has noted who must answer", func() bool { return applied() >= before+2 })
	must.Succeed(t, r.Member(0).Stop())
	must.Succeed(t, r.Member(0).Restart())
	apply.await("Revision 3 is accepted by 1 application")
	r.holds("/p/", files{"a": "new"})
}

func TestABusyApplicationOutlastsAStallOfTheCluster(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "old")
	link := t.TempDir() + "/conf"
	start(t, r.command("sync", link, "--prefix=/p", "--keepalive-time=1s", "--keepalive-timeout=3s",
		`--reload=grep -q old "$DATUM_DIR/a" || sleep 24`)).await("Switched")
	r.awaitTriers("/p/", 1)
	apply := start(t, r.command("apply", folder(t, files{"a": "new"}), "--prefix=/p", "--rollback-on-refusal", "--wait-timeout=5m"))
	apply.await("Written")
	must.Happen(t, "the switch", func() bool { return shell(t, link, "cat a") == "new" })
	must.Succeed(t, r.Member(0).Pause())
	time.Sleep(10 * time.Second)
	must.Succeed(t, r.Member(0).Resume())
	apply.ends(0, "Revision 3 is accepted by")
	r.holds("/p/", files{"a": "new"})
}

func TestSyncIsListedWhileItWaitsForAKilledRun(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "1")
	home := t.TempDir()
	words := []string{"sync", home + "/conf", "--prefix=/p", "--exec-timeout=1h",
		"--reload=cd " + home + "; mkdir busy || exit 0; while [ -e busy ]; do sleep .1; done"}
	first := start(t, r.command(words...))
	must.Happen(t, "the reload", func() bool { _, err := os.Stat(home + "/busy"); return err == nil })
	first.kill()
	second := start(t, r.command(append(words, "--name=second")...))
	second.await("of a killed run")
	must.Happen(t, "the report", func() bool { return strings.Contains(r.ctl("applications", "/p/"), "second") })
	signalAll([]*program{second}, syscall.SIGTERM)
	second.ends(0, "")
}

func TestAValueThatCausesACrashLoopIsUndone(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "good")
	home := t.TempDir()
	sync := r.command("sync", home+"/conf", "--prefix=/p", `--check=grep -q good "$DATUM_DIR/a" || { sleep 1; kill -9 $PPID; }`)
	supervisor := exec.Command("sh", append([]string{"-c", `while [ -e "$0" ]; do "$@"; done`, home}, sync.Args...)...)
	supervisor.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	start(t, supervisor)
	t.Cleanup(func() { syscall.Kill(-supervisor.Process.Pid, syscall.SIGKILL) })
	r.awaitTriers("/p/", 1)
	apply := start(t, r.command("apply", folder(t, files{"a": "fatal"}), "--prefix=/p", "--rollback-on-refusal", "--wait-timeout=2m"))
	apply.ends(1, "It was rolled back")
	r.holds("/p/", files{"a": "good"})
}

func TestACommandThatLosesItsLoginDoesNotPromiseThatTheChangeStays(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "good")
	for _, line := range []string{"user add root:old", "user grant-role root root", "user add app:app", "user grant-role app root",
		"auth enable"} {
		r.ctl(strings.Fields(line)...)
	}
	gate := t.TempDir() + "/open"
	r.flags = []string{"--user=app:app"}
	start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--exec-timeout=5m", refusesWhenOpen(gate))).await("Switched")
	r.awaitApplications("/p/", 1)
	r.flags = []string{"--user=root:old"}
	apply := start(t, r.command("apply", folder(t, files{"a": "bad"}), "--prefix=/p", "--rollback-on-refusal", "--wait-timeout=5m"))
	apply.await("Written")
	r.flags = []string{"--user=app:app"}
	passwd := r.command("user", "passwd", "root", "--interactive=false")
	passwd.Stdin = strings.NewReader("new\n")
	must.Succeed(t, passwd.Run())
	apply.await("The cluster may still roll it back")
	must.Succeed(t, os.WriteFile(gate, nil, 0o600))
	must.Happen(t, "the undo", func() bool { return r.ctl("get", "/p/a", "--print-value-only") == "good\n" })
}

func TestASecondRunOfADeleteWaitsLikeTheFirst(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"apply FOLDER --prefix=/p --prune", "rollback /p/ --to=2", "rollback /p/ --undo=3",
		"apply FOLDER --prefix=/p --prune --exclude=edge/* --exclude=!edge/?"} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, 1)
			r.write("/p/shop/a", "1")
			r.write("/p/edge/a", "1")
			var followers []*program
			for _, name := range []string{"shop", "edge"} {
				followers = append(followers, start(t, r.command("sync", t.TempDir(), "--prefix=/p/"+name, "--name="+name)))
			}
			r.awaitTriers("/p/", 2)
			words := strings.Fields(strings.Replace(line, "FOLDER", folder(t, files{"shop/a": "1"}), 1) + " --wait")
			signalAll(followers[1:], syscall.SIGSTOP)
			for range 2 {
				r.has(r.says(1, append(words, "--wait-timeout=1s")...), "No answer from edge")
			}
			signalAll(followers[1:], syscall.SIGCONT)
			r.has(r.says(1, words...), "Refused by edge")
			r.compact()
			r.has(r.says(1, "apply", folder(t, files{"shop/a": "1"}), "--prefix=/p", "--prune", "--wait"), "Refused by edge")
		})
	}
}
