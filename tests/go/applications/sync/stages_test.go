// SPDX-License-Identifier: Apache-2.0

package sync

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// A synced fleet follows /p/, and each of its programs notes the values of "a" that it loads.
type synced struct {
	*rig.Rig
	programs []*rig.Program
	homes    []string
}

func newSynced(r *rig.Rig, count int) *synced {
	f := &synced{Rig: r}
	r.Ctl("put", "/p/a", "old")
	for range count {
		f.add()
	}
	r.AwaitTriers("/p/", count)
	return f
}

func (f *synced) add() {
	f.homes = append(f.homes, f.TempDir())
	f.programs = append(f.programs, f.begin(len(f.homes)-1))
}

func (f *synced) begin(i int) *rig.Program {
	command := f.Command("sync", "live", "--prefix=/p", fmt.Sprint("--name=web@", i), fmt.Sprint("--label=zone=", i%2),
		"--check", `! grep refused "$DATUM_DIR/a"`, "--reload", `echo $(head -c 20 live/a) >>loaded`,
		"--health", `case $(head -c 20 live/a) in sick) echo no pool; exit 1;; deadly) kill -9 $PPID;; leaves) kill $PPID;; freezes) kill -STOP $PPID;; esac`)
	command.Dir = f.homes[i]
	return rig.Start(f, command)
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

func rollOut(r *rig.Rig, value, stages string, flags ...string) *rig.Program {
	return rig.Start(r, r.Command(append([]string{"apply", rig.Folder(r, rig.Files{"a": value}), "--prefix=/p", "--rollout=" + stages}, flags...)...))
}

func TestEachKindOfBadValueReachesOneApplication(t *testing.T) {
	t.Parallel()
	for value, text := range map[string]string{"refused": "--check has failed", "sick": "no pool", "deadly": "has died",
		"freezes": "no sign of health for 5 s"} {
		t.Run(value, func(t *testing.T) {
			t.Parallel()
			f := newSynced(rig.New(t, 1), 3)
			flags := []string{"--bake=1500ms"}
			if value == "freezes" {
				flags = append(flags, "--health-timeout=5s")
			}
			apply := rollOut(f.Rig, value, "1,100%", flags...)
			apply.Await(text)
			for _, i := range f.reached(value) {
				f.programs[i].Kill()
				f.begin(i)
			}
			f.allHave("old")
			f.AwaitTriers("/p/", 3)
			apply.Ends(1, "")
			if len(f.reached(value)) > 1 || f.Revision() != 2 {
				t.Fatalf("it has reached %v, and the revision is %d", f.reached(value), f.Revision())
			}
		})
	}
}

func TestAPersonSteersARollout(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 4)
	f.Refused("must be larger", "put", "/p/a", "new", "--rollout=50%,25%")
	f.Refused("must be larger", "put", "/p/a", "new", "--rollout=100%,1")
	f.Refused("is no count", "apply", rig.Folder(t, rig.Files{"a": "new"}), "--prefix=/p", "--rollout=0", "--dry-run")
	apply := rollOut(f.Rig, "new", "zone=2,zone=1,75%", "--bake=1h")
	apply.Await("no application with the label zone=2")
	f.Ctl("rollout", "promote", "1")
	apply.Await("on 2 of 4")
	apply.Kill()
	if got := f.reached("new"); !slices.Equal(got, []int{1, 3}) {
		t.Fatal(got)
	}
	other := rig.Start(t, f.Command("put", "/p/b", strings.Repeat("b", 100_000), "--rollout=1", "--bake=1h"))
	other.Await("take part in rollout 1")
	f.Has(f.Ctl("apply", rig.Folder(t, rig.Files{"c": ""}), "--prefix=/p", "--wait"), "accepted by 4")
	f.Ctl("rollout", "pause", "1")
	f.Has(f.Ctl("rollout", "list"), "1, paused, stage 2 of 3")
	f.Has(f.Ctl("rollout", "show", "1", "--write-out=json"), `"sizes":[0,2]`)

	again := rollOut(f.Rig, "new", "zone=2,zone=1,75%", "--bake=1h")
	again.Await("The cluster runs rollout 1")
	f.Ctl("rollout", "promote", "1")
	again.Await("on 3 of 4")
	f.Ctl("rollout", "promote", "1")
	again.Ends(0, "Written as revision 4")
	f.allHave("new")
	if got := slices.Compact(f.loaded(1)); !slices.Equal(got, []string{"old", "new"}) {
		t.Fatal(got)
	}
	f.Has(f.Ctl("history", "/p/a"), "stages zone=2 then zone=1 then 75%; bake time 1h; tried by 3; 3 promoted early")

	other.Await("on 1 of 4")
	f.Write("/p/b", "direct")
	other.Ends(1, "somebody has written one of its keys")
	for _, home := range f.homes {
		must.Happen(t, "the direct write wins", func() bool { got, _ := os.ReadFile(home + "/live/b"); return string(got) == "direct" })
	}
}

func TestTheReloadOfAKilledSyncCannotOvertakeTheNextRun(t *testing.T) {
	t.Parallel()
	for end, timeout := range map[string]string{"by itself": "5m", "by its time limit": "5s"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			r := rig.New(t, 1)
			r.Write("/p/a", "old")
			home, gate := t.TempDir(), newGate(t)
			words := []string{"sync", home + "/conf", "--prefix=/p", "--reload=cd " + home +
				`; a=$(cat conf/a); exec 3>lock; [ $a = old ] || { flock 3; kill -9 $PPID; ` + gate.String() + `; }; echo $a >loaded`}
			first := rig.Start(t, r.Command(append(words, "--exec-timeout="+timeout)...))
			r.AwaitTriers("/p/", 1)
			rollOut(r, "new", "1")
			gate.awaitArrival()
			first.Kill()
			next := rig.Start(t, r.Command(append(words, "--once")...))
			if end == "by itself" {
				next.Await("Waiting for the reload of a killed run")
				gate.open()
			}
			next.Ends(0, "")
			r.Has(rig.Shell(t, home, "flock -w 30 lock cat loaded"), "old")
		})
	}
}

func TestATrialThatEndsDuringItsCheckIsNotLoaded(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 1)
	home, gate := t.TempDir(), newGate(t)
	rig.Start(t, f.Command("sync", home+"/conf", "--prefix=/p", "--exec-timeout=5m", "--reload=cd "+home+"; cat conf/a >>loaded",
		`--check=grep -q old "$DATUM_DIR/a" || `+gate.String()))
	f.AwaitTriers("/p/", 2)
	rollOut(f.Rig, "new", "100%", "--bake=1h")
	gate.awaitArrival()
	f.allHave("new")
	f.Ctl("rollout", "abort", "1")
	// The member tells all canaries at once.
	f.allHave("old")
	back := []string{"apply", rig.Folder(t, rig.Files{"a": "old"}), "--prefix=/p", "--wait"}
	f.Has(f.Says(1, append(back, briefly)...), "No answer from sync")
	gate.open()
	f.Ctl(back...)
	if loaded := rig.Shell(t, home, "cat loaded"); loaded != "old" {
		t.Fatal(loaded)
	}
}

func TestARestoredRolloutWaitsForAPerson(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"backup", "archive"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			home := t.TempDir()
			f := newSynced(rig.New(t, 1, "--archive-url=file://"+home+"/archive"), 2)
			apply := rollOut(f.Rig, "new", "1", "--bake=1h")
			apply.Await("on 1 of 2")
			if source == "archive" {
				standby := rig.New(t, 1, "--standby-of=file://"+home+"/archive")
				f.Ctl("archive", "hand-over")
				// After a kill during that reload, the next run would repeat it.
				f.programs[f.reached("new")[0]].Await("Returned to revision")
				f.allHave("old")
				standby.Ctl("standby", "promote")
				f.Rig = standby
				for i := range f.programs {
					f.programs[i].Kill()
					f.begin(i)
				}
				apply = rig.Start(t, f.Command("rollout", "show", "1", "--wait"))
			} else {
				f.Ctl("snapshot", "save", home+"/backup")
				f.KillAll()
				f.allHave("old")
				f.Restore(home+"/backup", "--archive-url=")
			}
			apply.Await("the cluster was restored")
			f.AwaitTriers("/p/", 2)
			if got := slices.Concat(f.loaded(0), f.loaded(1)); len(got) != 4 {
				t.Fatal(got)
			}
			f.Ctl("rollout", "resume", "1")
			apply.Await("on 1 of 2")
			f.Ctl("rollout", "promote", "1")
			apply.Ends(0, " as revision ")
			f.allHave("new")
		})
	}
}

func TestTimeWithoutAQuorumIsNoBakeTime(t *testing.T) {
	t.Parallel()
	const bake = 8 * time.Second
	f := newSynced(rig.New(t, 3), 1)
	leader := must.Return[*launcher.Member](t)(f.Leader(t.Context()))
	apply := rollOut(f.Rig, "new", "1", fmt.Sprint("--bake=", bake))
	apply.Await("on 1 of 1")
	for _, member := range f.Members {
		if member != leader {
			must.Succeed(t, member.Kill9())
		}
	}
	time.Sleep(bake)
	back := time.Now()
	must.Succeed(t, f.RestartAll())
	apply.Ends(0, "Written as revision 3")
	if time.Since(back) < bake {
		t.Fatalf("it was written %v after the outage", time.Since(back))
	}
}

func TestPoliciesAskForStagesAndLetTheUndoPass(t *testing.T) {
	t.Parallel()
	audit := t.TempDir() + "/audit"
	r := rig.New(t, 1, "--audit-log="+audit)
	ann := r.BecomeRootBesideAnn("readwrite")
	f := newSynced(r, 1)

	r.Ctl("policy", "set", "/p/", "--approvals=1", "--schema", rig.Folder(t, rig.Files{"s": "not: {const: old}"})+"/s")
	ann.Ctl("apply", rig.Folder(t, rig.Files{"a": "refused"}), "--prefix=/p", "--propose", "--rollback-on-refusal")
	freeze(f.programs...)
	approval := rig.Start(t, r.Command("proposal", "approve", "1", "--wait"))
	approval.Await("written as revision 3")
	r.Ctl("compaction", "3", "--physical")
	thaw(f.programs...)
	approval.Ends(1, "refused by 1 application. It was rolled back\n")
	r.Has(r.Ctl("get", "/p/a")+r.Ctl("history", "/p/a"), "old", "ann (bypassed the review: an automatic undo)")

	f.add()
	r.AwaitTriers("/p/", 2)
	r.Ctl("policy", "set", "/p/", "--rollout=1", "--bake=1h")
	for _, line := range []string{"put /p/a new", "del /p/ --prefix", "put /p/a new --rollout=100%"} {
		ann.Refused("with --rollout 1", strings.Fields(line)...)
	}
	r.Ctl("policy", "set", "/p/", "--approvals=1", "--rollout=1", "--bake=1h")
	ann.Refused("needs a review", "put", "/p/a", "new", "--rollout=1")
	author := rollOut(ann, "new", "1,2", "--bake=1ms", "--propose", "--wait")
	author.Await("Proposal 2 is open")
	r.Has(r.Ctl("proposal", "approve", "2"), "Its rollout has begun")
	author.Await("bakes for 1h on 1 of 2")
	for range 2 {
		ann.Refused("only root", "rollout", "promote", "2")
		r.Ctl("rollout", "promote", "2")
	}
	author.Ends(0, "Revision 5 is accepted by 2")
	must.Happen(t, "the audit log has both writes", func() bool {
		lines, _ := os.ReadFile(audit)
		return strings.Contains(string(lines), `"rollout 2"`) && strings.Contains(string(lines), `"undo of revision 3"`)
	})
}

func TestNoPolicyReplacesOtherStages(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	ann := r.BecomeRootBesideAnn("readwrite")
	ann.Says(0, "put", "/p/a", "new", "--propose", "--rollout=zone=test,50%")
	r.Ctl("policy", "set", "/p/", "--rollout=25%,50%")
	r.Refused("other stages now", "proposal", "approve", "1")
	r.Has(r.Ctl("proposal", "show", "1"), "zone=test,50%", "other stages now")
	r.Has(ann.Says(0, "put", "/p/a", "new", "--propose"), "Proposal 2")
	r.Ctl("policy", "set", "/p/a", "--rollout=100%")
	r.Has(ann.Says(0, "put", "/p/a", "new", "--propose"), "Proposal 3")
	ann.Refused("--rollout 25%,50%,100%", "put", "/p/a", "new", "--propose", "--rollout=25%,100%")
	r.Ctl("policy", "set", "/p/a", "--rollout=zone=test")
	ann.Refused("asks for the stage zone=test where", "put", "/p/a", "new", "--propose")
	r.Says(0, "put", "/p/a", "new", "--bypass=outage")
}

func TestTheEndOfATrialBringsNoReplacedValueBack(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 2)
	rig.Start(t, f.Command("put", "/p/b", "tried", "--rollout=zone=0", "--bake=1h")).Await("on 1 of 2")
	f.Has(f.Says(0, "apply", rig.Folder(t, rig.Files{"a": "new"}), "--prefix=/p", "--wait"), "only with the values of a rollout: web@0")
	rig.SignalAll(f.programs, syscall.SIGTERM)
	f.programs[0].Ends(0, "")
	if stays := exists(f.homes[0] + "/live/b"); stays || !slices.Equal(slices.Compact(f.loaded(0)), []string{"old", "new"}) {
		t.Fatal(stays, f.loaded(0))
	}
}

func TestTheNextLeaderMissesAnApplicationThatHasDiedWithItsMember(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 1)
	freeze(f.programs...)
	startCountedWait(f.Rig, "apply", rig.Folder(t, rig.Files{"a": "new"}), "--prefix=/p", "--rollback-on-refusal").Kill()
	f.programs[0].Kill()
	f.KillAll()
	must.Succeed(t, f.RestartAll())
	must.Happen(t, "the change is undone", func() bool { values, _ := f.State("/p/"); return values["a"] == "old" })
}

func TestAWaitHearsWhatACanarySaysAfterItsTrial(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "old")
	rig.Start(t, r.Command("sync", t.TempDir()+"/live", "--prefix=/p", "--check", `cd "$DATUM_DIR"; grep old a || test -e b`))
	rig.Start(t, r.Command("put", "/p/b", "tried", "--rollout=1", "--bake=1h")).Await("on 1 of 1")
	apply := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"a": "needs b"}), "--prefix=/p", "--rollback-on-refusal"))
	must.Happen(t, "the canary accepts", func() bool {
		return strings.Contains(r.Ctl("applications", "--write-out=json"), `"accepted_revision":3`)
	})
	r.Ctl("rollout", "abort", "1")
	apply.Ends(1, "It was rolled back")
}

func TestOneZoneCannotSpeakForAnother(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 5)
	apply := rollOut(f.Rig, "new", "zone=0,zone=1", "--bake=1h")
	apply.Await("on 3 of 5")
	f.Ctl("rollout", "promote", "1")
	apply.Await("on 5 of 5")
	rig.SignalAll(f.programs[1:2], syscall.SIGTERM)
	apply.Await("web@1 has stopped")
}

func TestARolloutWaitsForAProgramWithoutACanary(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 2)
	var others []*rig.Program
	for i := range 2 {
		others = append(others, rig.Start(t, f.Command("sync", t.TempDir()+"/live", "--prefix=/p", fmt.Sprint("--name=pay@", i))))
	}
	f.AwaitTriers("/p/", 4)
	rollOut(f.Rig, "good", "2", "--bake=1ms").Ends(0, "Written as revision 3")
	f.allHave("good")
	f.AwaitTriers("/p/", 4)
	running := rollOut(f.Rig, "new", "zone=0", "--bake=3s")
	running.Await("bakes")
	rig.SignalAll(others, syscall.SIGKILL)
	const lack = `no instance of "pay" has tried it`
	running.Await(lack)
	// The next leader never sees that program.
	must.Succeed(t, f.Member(0).Restart())
	follower := rig.Start(t, f.Command("rollout", "show", "2", "--wait"))
	follower.Await(lack)
	f.Ctl("rollout", "resume", "2")
	follower.Ends(0, "written")
}

const failsOnceIfBusy = "! rm busy && echo $(cat live/a) >>loaded"

func TestSyncRepeatsTheReloadThatEndsATrial(t *testing.T) {
	t.Parallel()
	f := &synced{Rig: rig.New(t, 1), homes: []string{t.TempDir()}}
	f.Write("/p/a", "old")
	command := f.Command("sync", "live", "--prefix=/p", "--reload", failsOnceIfBusy, "--health", "grep old live/a || { touch busy; false; }")
	command.Dir = f.homes[0]
	rig.Start(t, command)
	f.AwaitTriers("/p/", 1)
	rollOut(f.Rig, "sick", "1").Ends(1, "--health has failed")
	f.allHave("old")
}

func TestWhoLosesTheRightToAVerdictHearsOfNoSuccess(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	ann := r.BecomeRootBesideAnn("read")
	f := newSynced(r, 1)
	rig.Start(t, f.Command("sync", t.TempDir(), "--prefix=/p", "--name=outside", "--check", `! grep new "$DATUM_DIR/a" || `+newGate(t).String(), "--exec-timeout=5m"))
	f.AwaitTriers("/p/", 2)
	rollOut(f.Rig, "new", "zone=0", "--bake=1ms", "--wait").Await("Written")
	follower := rig.Start(t, ann.Command("rollout", "show", "1", "--wait"))
	follower.Await("as revision 3")
	r.Ctl("user", "revoke-role", "ann", "ann")
	follower.Ends(1, "")
}

func TestWhoFollowsARolloutHearsOfItsUndo(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 1)
	rig.Start(t, f.Command("sync", t.TempDir(), "--prefix=/p", "--name=outside", "--check", `! grep odd "$DATUM_DIR/a"`))
	f.AwaitTriers("/p/", 2)
	rollOut(f.Rig, "new", "zone=0", "--bake=1ms", "--wait").Ends(0, "accepted by 2")
	f.Has(f.Ctl("rollout", "show", "1", "--wait"), "accepted by 2")
	rollOut(f.Rig, "odd", "zone=0", "--bake=1ms", "--rollback-on-refusal").Ends(1, "It was rolled back")
	f.Has(f.Says(1, "rollout", "show", "2", "--wait"), "It was rolled back")
	// Later waits push those two out.
	gateway := launcher.Gateway{URL: f.Member(0).ClientURL, Client: http.DefaultClient}
	for i := range 130 {
		var applied struct {
			Header struct{ Revision json.Number }
		}
		must.Succeed(t, gateway.Call(t.Context(), "/datum/v1/apply", launcher.Object{"wait": launcher.Object{"timeout_ms": 60_000},
			"edits": []launcher.Object{{"key": fmt.Append(nil, "/other/", i)}}}, &applied))
		must.Happen(t, "the wait ends", func() bool {
			var answer struct {
				Outcome struct {
					IsOver bool `json:"is_over"`
				}
			}
			must.Succeed(t, gateway.Call(t.Context(), "/datum/v1/rollout/outcome", launcher.Object{"revision": applied.Header.Revision}, &answer))
			return answer.Outcome.IsOver
		})
	}
	f.Ctl("rollout", "show", "1", "--wait")
	f.Has(f.Says(1, "rollout", "show", "2", "--wait"), "as revision 4, but it was refused, and rolled back as revision 5")
}

func TestSyncRepeatsAReloadWithoutACluster(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 1)
	rollOut(f.Rig, "new", "1", "--bake=1h")
	f.allHave("new")
	f.programs[0].Kill()
	f.KillAll()
	rig.Shell(t, f.homes[0], "touch busy")
	command := f.Command("sync", "live", "--prefix=/p", "--dial-timeout=2s", "--command-timeout=5s", "--reload", failsOnceIfBusy)
	command.Dir = f.homes[0]
	rig.Start(t, command)
	f.allHave("old")
}

func TestARolloutFitsALimitOfRequests(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	ann := r.BecomeRootBesideAnn("readwrite")
	newSynced(r, 1)
	r.Ctl("policy", "set", "/p/", "--rollout=1", "--bake=1ms")
	r.Ctl("limit", "set", "ann", "--user=ann", "--requests=5")
	rollOut(ann, "new", "1", "--bake=1ms").Ends(0, "--undo 3\n")
	author := rollOut(ann, "newer", "1", "--bake=1h")
	author.Await("bakes")
	r.Ctl("limit", "set", "ann", "--user=ann", "--requests=1")
	ann.Ctl("rollout", "show", "2")
	ann.Ctl("rollout", "abort", "2")
	author.Ends(1, "is aborted by ann")
}

func TestTheApproverOfARolloutHearsOfItsUndo(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	ann := r.BecomeRootBesideAnn("readwrite")
	newSynced(r, 1)
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--name=outside", "--check", `! grep odd "$DATUM_DIR/a"`))
	r.AwaitTriers("/p/", 2)
	rollOut(ann, "odd", "zone=0", "--bake=1ms", "--propose").Ends(0, "Proposal 1 is open")
	r.Has(r.Says(1, "proposal", "approve", "1", "--rollback-on-refusal"), "It was rolled back")
}

func TestAStageAfterASpaceDeletesNoRangeWithoutAWarning(t *testing.T) {
	t.Parallel()
	rig.Start(t, rig.New(t, 1).Command("del", "/p/a", "--rollout", "1", "zone=a")).Await(`up to "zone=a" will be deleted`)
}

func TestThePrintedUndoHasTheStagesOfThePolicy(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 1)
	f.Ctl("policy", "set", "/p/", "--rollout=1", "--bake=1ms")
	for _, flag := range []string{"--rollout=1", "--bypass=outage"} {
		f.Undo(f.Says(0, "put", "/p/a", "new", flag))
		f.Holds("/p/", rig.Files{"a": "old"})
	}
}
