// SPDX-License-Identifier: Apache-2.0

// What a team with a pipeline and deployments does to its rollouts.

package sync

import (
	"context"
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

// job is what the manual's pipeline runs for a commit.
func job(r *rig.Rig, files rig.Files, flags ...string) *rig.Program {
	return rig.Start(r, r.Command(append([]string{"--strict", "apply", rig.Folder(r, files), "--prefix=/p", "--prune"}, flags...)...))
}

// cancelledJob leaves a rollout that bakes for an hour.
func cancelledJob(r *rig.Rig, files rig.Files) {
	running := job(r, files, "--rollout=1", "--bake=1h")
	running.Await("bakes")
	running.Kill()
}

func TestTheNewestCommitWins(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 3)
	cancelledJob(f.Rig, rig.Files{"a": "wrong"})
	job(f.Rig, rig.Files{"a": "right"}, "--rollout=1", "--dry-run").Ends(0, "would replace")
	job(f.Rig, rig.Files{"a": "right"}, "--rollout=1,50%", "--bake=1ms").Ends(0, "Written as revision 3")
	f.allHave("right")
	f.Has(f.Ctl("rollout", "show", "1"), "is withdrawn", "a newer change has replaced it")

	cancelledJob(f.Rig, rig.Files{"a": "right", "b": "reverted"})
	revert := job(f.Rig, rig.Files{"a": "right"}, "--rollout=1", "--wait")
	if revert.Ends(0, "Withdrew rollout 3"); strings.Contains(revert.Printed(), "only with the values of a rollout") {
		t.Error(revert.Printed())
	}

	cancelledJob(f.Rig, rig.Files{"a": "repeated"})
	again := job(f.Rig, rig.Files{"a": "repeated"}, "--rollout=1", "--bake=1h", "-m", "job 72")
	again.Await("Rollout 4, stage 1")
	f.Ctl("rollout", "promote", "4")
	again.Ends(0, "Written as revision 4")

	cancelledJob(f.Rig, rig.Files{"a": "hurried"})
	job(f.Rig, rig.Files{"a": "hurried"}, "--rollout=1", "--bake=1ms").Ends(0, "Written as revision 5")

	f.AwaitTriers("/p/", 3)
	rig.Start(t, f.Command("put", "/p/a", "typo", "--rollout=1", "--bake=1h")).Await("bakes")
	f.Says(0, "put", "/p/a", "mended", "--rollout=1", "--bake=1ms")
	if open := f.Ctl("rollout", "list"); open != "" {
		t.Fatal(open)
	}
}

func TestACommitReplacesOnlyItsOwnUsersProposalWithoutItsApprovals(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	ann := r.BecomeRootBesideAnn("readwrite")
	r.Ctl("policy", "set", "/p/", "--approvals=2")
	job(ann, rig.Files{"a": "1"}, "--propose").Ends(0, "Proposal 1 is open")
	r.Ctl("proposal", "approve", "1")
	job(ann, rig.Files{"a": "1"}, "--propose", "-m", "again").Ends(0, "Proposal 1 is open, with 1 of 2")
	job(ann, rig.Files{"a": "2"}).Ends(1, "needs a review")
	job(r, rig.Files{"a": "3"}, "--propose").Ends(1, `proposal 1 of "ann" changes "/p/a" too`)
	r.Has(ann.Says(0, "apply", rig.Folder(t, rig.Files{"b": "1"}), "--prefix=/p", "--propose", "--strict"), "Proposal 2")
	r.Has(r.Ctl("proposal", "list"), "1, open")
	job(ann, rig.Files{"a": "2"}, "--propose").Ends(0, "Proposal 3 is open, with 0 of 2")
	if open := r.Ctl("proposal", "list"); strings.Count(open, "\n") != 1 {
		t.Fatal(open)
	}
}

func TestAJobThatStopsAtAWarningLeavesNoOlderRolloutUnmentioned(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "old", "/p/reviewed/b", "old")
	ann := r.BecomeRootBesideAnn("readwrite")
	r.Ctl("policy", "set", "/p/reviewed/", "--approvals=1")
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p"))
	r.AwaitTriers("/p/", 1)
	cancelledJob(r, rig.Files{"a": "wrong", "reviewed/b": "old"})
	ann.Ctl("put", "/p/reviewed/b", "ann", "--propose")
	job(r, rig.Files{"a": "right", "reviewed/b": "old"}, "--rollout=1").Ends(1, "The older change goes on. To end it: datumctl rollout abort 1")
	r.Has(r.Ctl("rollout", "list"), "1, running")
	job(r, rig.Files{"a": "old", "reviewed/b": "old"}, "--rollout=1").Ends(1, "Withdrew rollout 1")
	r.Has(r.Ctl("rollout", "show", "1"), "is withdrawn")
}

func TestAnUrgentFixWarnsOfAValueThatHasFailedOrIsOnTrial(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 2)
	f.Ctl("policy", "set", "/p/", "--rollout=1", "--bake=1h")
	job(f.Rig, rig.Files{"a": "sick"}, "--rollout=1").Ends(1, "has failed")
	job(f.Rig, rig.Files{"a": "sick", "b": "fix"}, "--bypass=outage").Ends(1, `"/p/a" the value that has failed in rollout 1`)
	job(f.Rig, rig.Files{"a": "sick"}, "--rollout=1").Ends(1, "rollout 2 has failed")
	cancelledJob(f.Rig, rig.Files{"a": "untried"})
	job(f.Rig, rig.Files{"a": "untried", "b": "fix"}, "--bypass=outage").Ends(1, "is still on trial in rollout 3")
	job(f.Rig, rig.Files{"a": "old", "b": "fix"}, "--bypass=outage").Ends(0, "Written as revision 3")
}

func TestTheUndoOfARolloutNeedsApprovalsAndNoBakeTime(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	ann := r.BecomeRootBesideAnn("readwrite")
	newSynced(r, 1)
	r.Ctl("policy", "set", "/p/", "--rollout=1", "--bake=1h")
	written := func(id string) string {
		running := job(ann, rig.Files{"a": "new", "b": "new"}, "--rollout=1")
		running.Await("bakes for 1h")
		r.Ctl("rollout", "promote", id)
		running.Ends(0, "Written")
		return running.Printed()
	}
	r.Has(written("1"), "rollback /p/ --undo 3\n")
	ann.Says(0, "rollback", "/p/", "--undo=3")
	r.Has(r.Ctl("history", "/p/a"), "the undo of rollout 1")

	written("2")
	job(ann, rig.Files{"a": "old"}, "--rollout=1", "--bake=1h").Ends(0, "Written as revision 6")

	written("4")
	r.Ctl("policy", "set", "/p/", "--approvals=1", "--rollout=1", "--bake=1h")
	ann.Refused("needs a review", "rollback", "/p/", "--undo=7")
	ann.Says(0, "rollback", "/p/", "--undo=7", "--propose")
	r.Has(r.Ctl("proposal", "approve", "5"), "written as revision 8")
}

func TestADeploymentOnlyDelaysARollout(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 3)
	running := job(f.Rig, rig.Files{"a": "new"}, "--rollout=1,50%", "--bake=3s")
	running.Await("bakes")
	for _, old := range slices.Clone(f.programs) {
		f.add()
		f.AwaitTriers("/p/", 4)
		rig.SignalAll([]*rig.Program{old}, syscall.SIGTERM)
		old.Ends(0, "")
	}
	running.Ends(0, "Written as revision 3")
}

func TestAValueThatEndsItsProgramUsesUpThreeInstances(t *testing.T) {
	t.Parallel()
	f := newSynced(rig.New(t, 1), 4)
	running := job(f.Rig, rig.Files{"a": "leaves"}, "--rollout=1,100%", "--bake=1h")
	for range 2 {
		running.Await("has stopped")
		f.add()
	}
	running.Ends(1, "has replaced too many canaries")
	if reached := f.reached("leaves"); len(reached) != 3 {
		t.Fatal(reached)
	}
}

func TestTheLastStageGrowsToCoverEachProgram(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	ann := r.BecomeRootBesideAnn("readwrite")
	r.Ctl("put", "/p/a", "old")
	for _, name := range []string{"shop@a", "shop@b", "cart@a", "cart@b", "pay@a", "pay@b", "lone@a"} {
		rig.Start(t, r.Command("sync", t.TempDir()+"/live", "--prefix=/p", "--name="+name, "--check", fmt.Sprintf(`! grep -x %.4s "$DATUM_DIR/a"`, name)))
	}
	r.AwaitTriers("/p/", 7)
	r.Ctl("policy", "set", "/p/", "--rollout=1,25%", "--bake=1ms")
	for _, program := range []string{"shop", "cart", "pay@", "lone"} {
		job(ann, rig.Files{"a": program}, "--rollout=1,25%").Ends(1, "nothing was written")
		r.AwaitTriers("/p/", 7)
	}
	job(ann, rig.Files{"a": "new"}, "--rollout=1,25%").Ends(0, "Written")
	r.Has(r.Ctl("history", "/p/a"), "tried by 4")
}

func TestOnlyNewKeysThatNobodyReadsNeedNoCanary(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/offline/a", "old")
	r.Ctl("policy", "set", "/p/", "--rollout=1,25%", "--bake=1h")
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/early")).Await("no key has the prefix")
	begin := func(prefix, name string, flags ...string) *rig.Program {
		return rig.Start(t, r.Command(append([]string{"apply", rig.Folder(t, rig.Files{name: "new"}), "--prefix=" + prefix, "--rollout=1,25%"}, flags...)...))
	}
	for _, name := range []string{"a", "b", "conf.d/c"} {
		begin("/p/offline", name).Await("no application reads")
	}
	rig.Start(t, r.Command("put", "/p/offline/more.d/e", "new", "--rollout=1,25%")).Await("no application reads")
	for _, first := range []*rig.Program{begin("/p/new", "a"), begin("/p/early", "a"), begin("/p", "third/a")} {
		first.Ends(0, "Written")
	}
	r.AwaitTriers("/p/early/", 1)
	r.Refused(`no connected application can try 1 key ("/p/offline/a")`, "apply", rig.Folder(t, rig.Files{"early/a": "2", "offline/a": "2"}), "--prefix=/p",
		"--rollout=1,25%", "--strict")
	r.Holds("/p/offline/", rig.Files{"a": "old"})
	r.Has(r.Ctl("rollout", "list"), "1, running, stage 1 of 2 (1), -, /p/offline/a, , waits: no application reads")
	r.Has(r.Ctl("rollout", "list", "-w", "table"), "WHY")
	if waiting := must.Return[float64](t)(r.Member(0).Metric(`datum_waiting_rollouts{reason="applications"}`)); waiting != 4 {
		t.Fatal(waiting)
	}
	begin("/p/offline", "d", "--rollout-timeout=300ms").Ends(1, "is aborted, stage 1 of 2 (1): its time limit of 300ms is over")
}

func TestAnOldTroubleFailsNoRollout(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "old")
	rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p", "--health=false"))
	r.AwaitTriers("/p/", 1)
	running := job(r, rig.Files{"a": "new"}, "--rollout=1", "--bake=1s")
	running.Await("was unhealthy before the change")
	running.Ends(0, "Written")
}

func TestAProgramBetweenTheChangedKeysPreventsNoUndo(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	for _, name := range []string{"orders", "payments", "users"} {
		r.Write("/p/"+name+"/a", "good")
		rig.Start(t, r.Command("sync", t.TempDir(), "--prefix=/p/"+name, "--reload", `! grep fatal "$DATUM_DIR/a" || kill -9 $PPID`))
	}
	r.AwaitTriers("/p/", 3)
	apply := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"orders/a": "fatal", "users/a": "fatal"}), "--prefix=/p", "--rollback-on-refusal"))
	apply.Await("Written")
	r.Write("/p/payments/a", "unrelated")
	apply.Await("accepted by 0 applications")
	apply.Ends(1, "It was rolled back")
}

// report keeps a Report call open, as the user ann.
func report(r *rig.Rig, fields map[string]any) {
	var login struct{ Token string }
	gateway := launcher.Gateway{URL: r.Member(0).ClientURL, Client: http.DefaultClient}
	must.Succeed(r, gateway.Call(r.Context(), "/v3/auth/authenticate", launcher.Object{"name": "ann", "password": "ann"}, &login))
	body, sender := io.Pipe()
	ctx, cancel := context.WithCancel(context.Background())
	r.Cleanup(func() { cancel(); sender.Close() })
	request := must.Return[*http.Request](r)(http.NewRequestWithContext(ctx, "POST", r.Member(0).ClientURL+"/datum/v1/applications/report", body))
	request.Header.Set("Authorization", login.Token)
	go func() { _ = json.NewEncoder(sender).Encode(fields) }()
	response := must.Return[*http.Response](r)(http.DefaultClient.Do(request))
	r.Cleanup(func() { response.Body.Close() })
}

func TestAnotherUserCannotBorrowAnId(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.BecomeRootBesideAnn("read")
	newSynced(r, 1)
	var listed struct {
		Members []struct {
			Applications []struct{ Report struct{ ID json.Number } }
		}
	}
	must.Succeed(t, json.Unmarshal([]byte(r.Ctl("applications", "-w", "json")), &listed))
	id := listed.Members[0].Applications[0].Report.ID.String()
	report(r, map[string]any{"id": id, "prefixes": [][]byte{[]byte("/p/public/")}, "accepted_revision": 1000, "rollout": 1, "trial_failure": "no reason"})
	report(r, map[string]any{"id": id, "prefixes": [][]byte{[]byte("/p/")}, "accepted_revision": 1000, "read_keys": []int{0}})
	r.AwaitApplications("/p/", 3)
	job(r, rig.Files{"a": "new", "z": ""}, "--rollout=1", "--bake=1ms").Ends(0, "Written")
	job(r, rig.Files{"a": "refused", "z": "1"}, "--rollback-on-refusal").Ends(1, "It was rolled back")
}

func TestAProposalNamesNoSettingOfAFileThatItsReviewerMayNotRead(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	ann := r.BecomeRootBesideAnn("read")
	r.Ctl("role", "grant-permission", "ann", "readwrite", "/shop/application-dev.yml")
	r.Ctl("put", "/shop/application.yml", "db: {merger: 1}")
	r.Says(0, "put", "/shop/application-dev.yml", "db: {pool: 1}", "--propose")
	schema := t.TempDir() + "/schema.yaml"
	must.Succeed(t, os.WriteFile(schema, []byte("properties: {db: {additionalProperties: false, properties: {pool: {type: integer}}}}"), 0o600))
	r.Says(0, "policy", "set", "/shop/", "--spring", "--schema", schema)
	r.Has(r.Ctl("proposal", "show", "1"), "merger")
	for _, seen := range []string{ann.Says(0, "proposal", "show", "1"), ann.Says(1, "proposal", "approve", "1")} {
		if r.Has(seen, "together with other files"); strings.Contains(seen, "merger") {
			t.Error(seen)
		}
	}
}
