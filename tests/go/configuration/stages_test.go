// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"fmt"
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

// A synced fleet follows /p/, and each of its programs notes the values of "a" that it loads.
type synced struct {
	*rig
	programs []*program
	homes    []string
}

func newSynced(r *rig, count int) *synced {
	f := &synced{rig: r}
	r.ctl("put", "/p/a", "old")
	for i := range count {
		f.homes = append(f.homes, r.TempDir())
		f.programs = append(f.programs, f.begin(i))
	}
	r.awaitTriers("/p/", count)
	return f
}

func (f *synced) begin(i int) *program {
	command := f.command("sync", "live", "--prefix=/p", fmt.Sprint("--name=web@", i), fmt.Sprint("--label=zone=", i%2),
		"--check", `! grep refused "$DATUM_DIR/a"`, "--reload", `echo $(head -c 20 live/a) >>loaded`,
		"--health", `case $(head -c 20 live/a) in sick) echo no pool; exit 1;; deadly) kill -9 $PPID;; leaves) kill $PPID;; freezes) kill -STOP $PPID;; esac`)
	command.Dir = f.homes[i]
	return start(f, command)
}

func (r *rig) awaitTriers(prefix string, count int) {
	r.Helper()
	must.Happen(r, "the applications can try", func() bool {
		return strings.Count(r.ctl("applications", prefix, "--write-out=json"), `"tries":true`) == count
	})
}

func (f *synced) loaded(i int) []string {
	return strings.Fields(string(must.Return[[]byte](f)(os.ReadFile(f.homes[i] + "/loaded"))))
}

// reached returns those who have ever loaded the value.
func (f *synced) reached(value string) (all []int) {
	for i := range f.homes {
		if slices.Contains(f.loaded(i), value) {
			all = append(all, i)
		}
	}
	return all
}

func (f *synced) allHave(value string) {
	f.Helper()
	for i := range f.homes {
		must.Happen(f, fmt.Sprint("program ", i, " has ", value), func() bool { all := f.loaded(i); return all[len(all)-1] == value })
	}
}

func (r *rig) rollOut(value, stages string, flags ...string) *program {
	return start(r, r.command(append([]string{"apply", folder(r, files{"a": value}), "--prefix=/p", "--rollout=" + stages}, flags...)...))
}

// becomeRootBesideAnn turns authentication on, and returns a user with this right on /p/.
func (r *rig) becomeRootBesideAnn(right string) *rig {
	for _, line := range []string{"user add root:root", "user grant-role root root", "user add ann:ann", "role add ann", "user grant-role ann ann",
		"role grant-permission ann " + right + " /p/ --prefix", "auth enable"} {
		r.ctl(strings.Fields(line)...)
	}
	ann := *r
	r.flags, ann.flags = []string{"--user=root:root"}, []string{"--user=ann:ann"}
	return &ann
}

func (p *program) ends(code int, text string) {
	p.Helper()
	p.await(text)
	if _ = p.command.Wait(); p.command.ProcessState.ExitCode() != code {
		p.Fatalf("%v, want code %d:\n%s", p.command.ProcessState, code, p.output())
	}
}

func TestEachKindOfBadValueReachesOneApplication(t *testing.T) {
	t.Parallel()
	for value, text := range map[string]string{"refused": "--check has failed", "sick": "no pool", "deadly": "has died",
		"freezes": "no sign of health for 5 s", "leaves": "has stopped"} {
		t.Run(value, func(t *testing.T) {
			t.Parallel()
			f := newSynced(newRig(t, 1), 3)
			flags := []string{"--bake=1500ms"}
			if value == "freezes" {
				flags = append(flags, "--health-timeout=5s")
			}
			apply := f.rollOut(value, "1,100%", flags...)
			apply.await(text)
			for _, i := range f.reached(value) {
				f.programs[i].kill()
				f.begin(i)
			}
			f.allHave("old")
			f.awaitTriers("/p/", 3)
			if value == "leaves" {
				f.has(f.ctl("rollout", "show", "1"), "is running", text)
				f.ctl("rollout", "abort", "1")
			}
			apply.ends(1, "")
			if len(f.reached(value)) > 1 || f.revision() != 2 {
				t.Fatalf("it has reached %v, and the revision is %d", f.reached(value), f.revision())
			}
		})
	}
}

func TestAPersonSteersARollout(t *testing.T) {
	t.Parallel()
	f := newSynced(newRig(t, 1), 4)
	f.refused("must be larger", "put", "/p/a", "new", "--rollout=50%,25%")
	f.refused("must be larger", "put", "/p/a", "new", "--rollout=100%,1")
	f.refused("is no count", "apply", folder(t, files{"a": "new"}), "--prefix=/p", "--rollout=0", "--dry-run")
	apply := f.rollOut("new", "zone=2,zone=1,75%", "--bake=1h")
	apply.await("no application with the label zone=2")
	f.ctl("rollout", "promote", "1")
	apply.await("on 2 of 4")
	apply.kill()
	if got := f.reached("new"); !slices.Equal(got, []int{1, 3}) {
		t.Fatal(got)
	}
	other := start(t, f.command("put", "/p/b", strings.Repeat("b", 100_000), "--rollout=1", "--bake=1h"))
	other.await("take part in rollout 1")
	f.has(f.ctl("apply", folder(t, files{"c": ""}), "--prefix=/p", "--wait"), "accepted by 4")
	f.refused("rollout abort 1", "apply", folder(t, files{"a": "old"}), "--prefix=/p", "--strict")
	f.ctl("rollout", "pause", "1")
	f.has(f.ctl("rollout", "list"), "1, paused, stage 2 of 3")
	f.has(f.ctl("rollout", "show", "1", "--write-out=json"), `"sizes":[0,2]`)

	again := f.rollOut("new", "zone=2,zone=1,75%", "--bake=1h")
	f.ctl("rollout", "promote", "1")
	again.await("on 3 of 4")
	f.ctl("rollout", "promote", "1")
	again.ends(0, "Written as revision 4")
	f.allHave("new")
	if got := slices.Compact(f.loaded(1)); !slices.Equal(got, []string{"old", "new"}) {
		t.Fatal(got)
	}
	f.has(f.ctl("history", "/p/a"), "stages zone=2 then zone=1 then 75%; bake time 1h; tried by 3; 3 promoted early")

	other.await("on 1 of 4")
	f.write("/p/b", "direct")
	other.ends(1, "somebody has written one of its keys")
	for _, home := range f.homes {
		must.Happen(t, "the direct write wins", func() bool { got, _ := os.ReadFile(home + "/live/b"); return string(got) == "direct" })
	}
}

func TestTheReloadOfAKilledSyncCannotOvertakeTheNextRun(t *testing.T) {
	t.Parallel()
	for _, seconds := range []string{"5", "600"} {
		t.Run(seconds, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, 1)
			r.write("/p/a", "old")
			home := t.TempDir()
			words := []string{"sync", home + "/conf", "--prefix=/p", "--exec-timeout=10s", "--reload=cd " + home +
				`; a=$(cat conf/a); exec 3>lock; [ $a = old ] || { flock 3; touch busy; sleep ` + seconds + `; }; echo $a >loaded`}
			first := start(t, r.command(words...))
			r.awaitTriers("/p/", 1)
			r.rollOut("new", "1")
			must.Happen(t, "the reload", func() bool { _, err := os.Stat(home + "/busy"); return err == nil })
			first.kill()
			r.ctl(append(words, "--once")...)
			r.has(shell(t, home, "flock -w 30 lock cat loaded"), "old")
		})
	}
}

func TestATrialThatEndsDuringItsCheckIsNotLoaded(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "old")
	home := t.TempDir()
	start(t, r.command("sync", home+"/conf", "--prefix=/p", "--exec-timeout=5m", "--reload=cd "+home+"; cat conf/a >>loaded",
		"--check=cd "+home+`; grep -q old "$DATUM_DIR/a" || { touch busy; while [ -e busy ]; do sleep .1; done; }`))
	r.awaitTriers("/p/", 1)
	r.rollOut("new", "1")
	must.Happen(t, "the check", func() bool { _, err := os.Stat(home + "/busy"); return err == nil })
	r.ctl("rollout", "abort", "1")
	back := []string{"apply", folder(t, files{"a": "old"}), "--prefix=/p", "--wait"}
	r.has(r.says(1, append(back, "--wait-timeout=3s")...), "No answer from sync")
	must.Succeed(t, os.Remove(home+"/busy"))
	r.ctl(back...)
	if loaded := shell(t, home, "cat loaded"); loaded != "old" {
		t.Fatal(loaded)
	}
}

// restore needs a member that is down.
func (r *rig) restore(backup string, flags ...string) {
	m := r.Member(0)
	must.Succeed(r, m.Wipe())
	r.ctl("snapshot", "restore", backup, "--name="+m.Name, "--data-dir="+m.DataDir(),
		"--initial-cluster="+r.InitialCluster(), "--initial-advertise-peer-urls="+m.PeerURL)
	must.Succeed(r, m.Restart(flags...))
}

func TestARestoredRolloutWaitsForAPerson(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"backup", "archive"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			home := t.TempDir()
			f := newSynced(newRig(t, 1, "--archive-url=file://"+home+"/archive"), 2)
			apply := f.rollOut("new", "1", "--bake=1h")
			apply.await("on 1 of 2")
			if source == "archive" {
				standby := newRig(t, 1, "--standby-of=file://"+home+"/archive")
				f.ctl("archive", "hand-over")
				f.allHave("old")
				standby.ctl("standby", "promote")
				f.rig = standby
				for i := range f.programs {
					f.programs[i].kill()
					f.begin(i)
				}
				apply = start(t, f.command("rollout", "show", "1", "--wait"))
			} else {
				f.ctl("snapshot", "save", home+"/backup")
				f.killAll()
				f.allHave("old")
				f.restore(home+"/backup", "--archive-url=")
			}
			apply.await("the cluster was restored")
			f.awaitTriers("/p/", 2)
			if got := slices.Concat(f.loaded(0), f.loaded(1)); len(got) != 4 {
				t.Fatal(got)
			}
			f.ctl("rollout", "resume", "1")
			apply.await("on 1 of 2")
			f.ctl("rollout", "promote", "1")
			apply.ends(0, " as revision ")
			f.allHave("new")
		})
	}
}

func TestTimeWithoutAQuorumIsNoBakeTime(t *testing.T) {
	t.Parallel()
	const bake = 8 * time.Second
	f := newSynced(newRig(t, 3), 1)
	apply := f.rollOut("new", "1", fmt.Sprint("--bake=", bake))
	apply.await("on 1 of 1")
	leader := must.Return[*launcher.Member](t)(f.Leader(t.Context()))
	for _, member := range f.Members {
		if member != leader {
			must.Succeed(t, member.Kill9())
		}
	}
	time.Sleep(bake)
	back := time.Now()
	must.Succeed(t, f.RestartAll())
	apply.ends(0, "Written as revision 3")
	if time.Since(back) < bake {
		t.Fatalf("it was written %v after the outage", time.Since(back))
	}
}

func TestPoliciesAskForStagesAndLetTheUndoPass(t *testing.T) {
	t.Parallel()
	audit := t.TempDir() + "/audit"
	r := newRig(t, 1, "--audit-log="+audit)
	ann := r.becomeRootBesideAnn("readwrite")
	f := newSynced(r, 2)

	r.ctl("policy", "set", "/p/", "--approvals=1", "--schema", folder(t, files{"s": "not: {const: old}"})+"/s")
	ann.ctl("apply", folder(t, files{"a": "refused"}), "--prefix=/p", "--propose", "--rollback-on-refusal")
	signalAll(f.programs, syscall.SIGSTOP)
	approval := start(t, r.command("proposal", "approve", "1", "--wait"))
	approval.await("written as revision 3")
	r.ctl("compaction", "3", "--physical")
	signalAll(f.programs, syscall.SIGCONT)
	approval.ends(1, "refused by 2 applications. It was rolled back\n")
	r.has(r.ctl("get", "/p/a")+r.ctl("history", "/p/a"), "old", "ann (bypassed the review: an automatic undo)")

	r.ctl("policy", "set", "/p/", "--rollout=1", "--bake=1h")
	for _, line := range []string{"put /p/a new", "del /p/ --prefix", "put /p/a new --rollout=100%"} {
		ann.refused("with --rollout 1", strings.Fields(line)...)
	}
	r.ctl("policy", "set", "/p/", "--approvals=1", "--rollout=1", "--bake=1h")
	ann.refused("needs a review", "put", "/p/a", "new", "--rollout=1")
	author := ann.rollOut("new", "1,2", "--bake=1ms", "--propose", "--wait")
	author.await("Proposal 2 is open")
	r.has(r.ctl("proposal", "approve", "2"), "Its rollout has begun")
	author.await("bakes for 1h on 1 of 2")
	for range 2 {
		ann.refused("only root", "rollout", "promote", "2")
		r.ctl("rollout", "promote", "2")
	}
	author.ends(0, "Revision 5 is accepted by 2")
	must.Happen(t, "the audit log has both writes", func() bool {
		lines, _ := os.ReadFile(audit)
		return strings.Contains(string(lines), `"rollout 2"`) && strings.Contains(string(lines), `"undo of revision 3"`)
	})
}

func TestNoPolicyReplacesOtherStages(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	ann := r.becomeRootBesideAnn("readwrite")
	ann.says(0, "put", "/p/a", "new", "--propose", "--rollout=zone=test,50%")
	r.ctl("policy", "set", "/p/", "--rollout=25%,50%")
	r.refused("other stages now", "proposal", "approve", "1")
	r.has(r.ctl("proposal", "show", "1"), "zone=test,50%", "other stages now")
	r.has(ann.says(0, "put", "/p/a", "new", "--propose"), "Proposal 2")
	r.ctl("policy", "set", "/p/a", "--rollout=100%")
	r.has(ann.says(0, "put", "/p/a", "new", "--propose"), "Proposal 3")
	ann.refused("--rollout 25%,50%,100%", "put", "/p/a", "new", "--propose", "--rollout=25%,100%")
	r.ctl("policy", "set", "/p/a", "--rollout=zone=test")
	ann.refused("asks for the stage zone=test where", "put", "/p/a", "new", "--propose")
	r.says(0, "put", "/p/a", "new", "--bypass=outage")
}

func TestTheEndOfATrialBringsNoReplacedValueBack(t *testing.T) {
	t.Parallel()
	f := newSynced(newRig(t, 1), 1)
	start(t, f.command("put", "/p/b", "tried", "--rollout=1")).await("on 1 of 1")
	f.refused("only with the values of a rollout", "apply", folder(t, files{"a": "new"}), "--prefix=/p", "--wait", "--wait-timeout=5s")
	signalAll(f.programs, syscall.SIGTERM)
	f.programs[0].ends(0, "")
	if _, err := os.Stat(f.homes[0] + "/live/b"); err == nil || !slices.Equal(slices.Compact(f.loaded(0)), []string{"old", "new"}) {
		t.Fatal(err, f.loaded(0))
	}
}

func TestTheNextLeaderMissesAnApplicationThatHasDiedWithItsMember(t *testing.T) {
	t.Parallel()
	f := newSynced(newRig(t, 1), 1)
	signalAll(f.programs, syscall.SIGSTOP)
	before := f.logIndex()
	apply := start(t, f.command("apply", folder(t, files{"a": "new"}), "--prefix=/p", "--rollback-on-refusal"))
	must.Happen(t, "the leader has counted", func() bool { return f.logIndex() >= before+2 })
	apply.kill()
	f.programs[0].kill()
	f.killAll()
	must.Succeed(t, f.RestartAll())
	must.Happen(t, "the change is undone", func() bool { return strings.Contains(f.ctl("get", "/p/a"), "old") })
}

func TestAWaitHearsWhatACanarySaysAfterItsTrial(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "old")
	start(t, r.command("sync", t.TempDir()+"/live", "--prefix=/p", "--check", `cd "$DATUM_DIR"; grep old a || test -e b`))
	start(t, r.command("put", "/p/b", "tried", "--rollout=1", "--bake=1h")).await("on 1 of 1")
	apply := start(t, r.command("apply", folder(t, files{"a": "needs b"}), "--prefix=/p", "--rollback-on-refusal"))
	must.Happen(t, "the canary accepts", func() bool {
		return strings.Contains(r.ctl("applications", "--write-out=json"), `"accepted_revision":3`)
	})
	r.ctl("rollout", "abort", "1")
	apply.ends(1, "It was rolled back")
}

func TestOneZoneCannotSpeakForAnother(t *testing.T) {
	t.Parallel()
	f := newSynced(newRig(t, 1), 5)
	apply := f.rollOut("new", "zone=0,zone=1", "--bake=1h")
	apply.await("on 3 of 5")
	f.ctl("rollout", "promote", "1")
	apply.await("on 5 of 5")
	signalAll(f.programs[1:2], syscall.SIGTERM)
	apply.await("web@1 has stopped")
}

func TestARolloutWaitsForAProgramWithoutACanary(t *testing.T) {
	t.Parallel()
	f := newSynced(newRig(t, 1), 2)
	var others []*program
	for i := range 2 {
		others = append(others, start(t, f.command("sync", t.TempDir()+"/live", "--prefix=/p", fmt.Sprint("--name=pay@", i))))
	}
	f.awaitTriers("/p/", 4)
	f.rollOut("good", "2", "--bake=1ms").ends(0, "Written as revision 3")
	f.allHave("good")
	f.awaitTriers("/p/", 4)
	const lack = `no instance of "pay" has tried it`
	f.rollOut("new", "zone=0", "--bake=1ms").await(lack)
	// The next leader never sees that program.
	signalAll(others, syscall.SIGKILL)
	must.Succeed(t, f.Member(0).Restart())
	follower := start(t, f.command("rollout", "show", "2", "--wait"))
	follower.await(lack)
	f.ctl("rollout", "promote", "2")
	follower.ends(0, "written")
}

func TestSyncRepeatsTheReloadThatEndsATrial(t *testing.T) {
	t.Parallel()
	for name, line := range map[string]string{"good keys": "get /p/a", "refused keys": "put /p/a typo", "no keys": "del /p/a"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &synced{rig: newRig(t, 1), homes: []string{t.TempDir()}}
			f.write("/p/a", "old")
			command := f.command("sync", "live", "--prefix=/p", "--check", `! grep typo "$DATUM_DIR/a"`,
				"--reload", "! rm busy && echo $(cat live/a) >>loaded", "--health", "touch busy; false")
			command.Dir = f.homes[0]
			start(t, command)
			f.awaitTriers("/p/", 1)
			f.ctl(strings.Fields(line)...)
			f.rollOut("sick", "1").ends(1, "--health has failed")
			f.allHave("old")
		})
	}
}

func TestProgramsUnderSyncNeedNoNamesAndMaySkipAKnownRevision(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "old", "/p/b", "old")
	for _, name := range []string{"a", "a", "b", "b"} {
		command := r.command("sync", "live", "--prefix=/p", "--health", "! grep sick loaded",
			"--reload", `[ "$(cat revision)" = "$DATUM_REVISION" ] || cp live/`+name+` loaded; echo $DATUM_REVISION >revision`)
		command.Dir = t.TempDir()
		start(t, command)
	}
	r.awaitTriers("/p/", 4)
	// With one canary, either the sick program has it, or the rollout must wait for that program.
	for i, name := range []string{"a", "b"} {
		id := fmt.Sprint(i + 1)
		put := start(t, r.command("put", "/p/"+name, "sick", "--rollout=1", "--bake=1500ms"))
		must.Happen(t, "the rollout fails or waits", func() bool {
			if strings.Contains(put.output(), "Written") {
				t.Fatal(put.output())
			}
			return strings.Contains(put.output(), "--health has failed") || strings.Contains(put.output(), "no instance of")
		})
		if !strings.Contains(put.output(), "--health has failed") {
			r.ctl("rollout", "abort", id)
		}
	}
}

func TestWhoLosesTheRightToAVerdictHearsOfNoSuccess(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	ann := r.becomeRootBesideAnn("read")
	f := newSynced(r, 1)
	start(t, f.command("sync", t.TempDir(), "--prefix=/p", "--check", `while grep new "$DATUM_DIR/a"; do sleep 1; done`, "--exec-timeout=2m"))
	f.awaitTriers("/p/", 2)
	f.rollOut("new", "zone=0", "--bake=1ms", "--wait").await("Written")
	follower := start(t, ann.command("rollout", "show", "1", "--wait"))
	follower.await("as revision 3")
	r.ctl("user", "revoke-role", "ann", "ann")
	follower.ends(1, "")
}

func TestWhoFollowsARolloutHearsOfItsUndo(t *testing.T) {
	t.Parallel()
	f := newSynced(newRig(t, 1), 1)
	start(t, f.command("sync", t.TempDir(), "--prefix=/p", "--check", `! grep odd "$DATUM_DIR/a"`))
	f.awaitTriers("/p/", 2)
	f.rollOut("new", "zone=0", "--bake=1ms", "--wait").ends(0, "accepted by 2")
	f.has(f.ctl("rollout", "show", "1", "--wait"), "accepted by 2")
	f.rollOut("odd", "zone=0", "--bake=1ms", "--rollback-on-refusal").ends(1, "It was rolled back")
	f.has(f.says(1, "rollout", "show", "2", "--wait"), "It was rolled back")
	// Later waits push those two out.
	for i := range 130 {
		f.ctl("apply", folder(t, files{"a": fmt.Sprint(i)}), "--prefix=/other", "--wait")
	}
	f.ctl("rollout", "show", "1", "--wait")
	f.has(f.says(1, "rollout", "show", "2", "--wait"), "as revision 4, but it was refused, and rolled back as revision 5")
}

func TestARolloutWaitsForAProgramThatHasNoFilesYet(t *testing.T) {
	t.Parallel()
	f := newSynced(newRig(t, 1), 1)
	for i := range 2 {
		start(t, f.command("sync", t.TempDir(), "--prefix=/p/new", fmt.Sprint("--name=new@", i)))
	}
	must.Happen(t, "both refuse", func() bool { return strings.Count(f.ctl("applications"), "no key has the prefix") == 2 })
	start(t, f.command("put", "/p/new/a", "first", "--rollout=1", "--bake=1ms")).await(`no instance of "new" has tried it`)
}

func TestSyncRepeatsAReloadWithoutACluster(t *testing.T) {
	t.Parallel()
	f := newSynced(newRig(t, 1), 1)
	f.rollOut("new", "1", "--bake=1h")
	f.allHave("new")
	f.programs[0].kill()
	f.killAll()
	shell(t, f.homes[0], "touch busy")
	command := exec.Command(os.Getenv("DATUMCTL"), "sync", "live", "--prefix=/p", "--endpoints="+f.Member(0).Endpoint(),
		"--reload", "echo >>busy; [ $(wc -l <busy) -gt 3 ] && echo $(cat live/a) >>loaded")
	command.Dir = f.homes[0]
	began := time.Now()
	start(t, command)
	f.allHave("old")
	if took := time.Since(began); took < (2+4+8)*time.Second {
		t.Fatalf("three pauses took only %v", took)
	}
}

func TestARolloutFitsALimitOfRequests(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	ann := r.becomeRootBesideAnn("readwrite")
	newSynced(r, 1)
	r.ctl("policy", "set", "/p/", "--rollout=1", "--bake=1ms")
	r.ctl("limit", "set", "ann", "--user=ann", "--requests=5")
	ann.rollOut("new", "1", "--bake=1ms").ends(0, "--undo 3 --rollout 1\n")
	author := ann.rollOut("newer", "1", "--bake=1h")
	author.await("bakes")
	r.ctl("limit", "set", "ann", "--user=ann", "--requests=1")
	ann.ctl("rollout", "show", "2")
	ann.ctl("rollout", "abort", "2")
	author.ends(1, "is aborted by ann")
}

func TestTheApproverOfARolloutHearsOfItsUndo(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	ann := r.becomeRootBesideAnn("readwrite")
	newSynced(r, 1)
	start(t, r.command("sync", t.TempDir(), "--prefix=/p", "--check", `! grep odd "$DATUM_DIR/a"`))
	r.awaitTriers("/p/", 2)
	ann.rollOut("odd", "zone=0", "--bake=1ms", "--propose").ends(0, "Proposal 1 is open")
	r.has(r.says(1, "proposal", "approve", "1", "--rollback-on-refusal"), "It was rolled back")
}

func TestAStageAfterASpaceDeletesNoRangeWithoutAWarning(t *testing.T) {
	t.Parallel()
	start(t, newRig(t, 1).command("del", "/p/a", "--rollout", "1", "zone=a")).await(`up to "zone=a" will be deleted`)
}

func TestThePrintedUndoHasTheStagesOfThePolicy(t *testing.T) {
	t.Parallel()
	f := newSynced(newRig(t, 1), 1)
	f.ctl("policy", "set", "/p/", "--rollout=1", "--bake=1ms")
	for _, flag := range []string{"--rollout=1", "--bypass=outage"} {
		f.undo(f.says(0, "put", "/p/a", "new", flag))
		f.holds("/p/", files{"a": "old"})
	}
}
