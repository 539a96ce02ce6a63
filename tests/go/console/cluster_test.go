// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// An empty role means FOLLOWER.
type election struct {
	Role     string `json:"role"`
	Term     uint64 `json:"term,string"`
	VotedFor uint64 `json:"voted_for,string"`
	Leader   uint64 `json:"leader,string"`
}

type event struct {
	election
	AgoMs  int64  `json:"ago_ms,string"`
	Number uint64 `json:"number,string"`
}

type report struct {
	election
	AppliedIndex      uint64  `json:"applied_index,string"`
	LeaderDueMs       int64   `json:"leader_due_ms,string"`
	LeaderDueMsMax    int64   `json:"leader_due_ms_max,string"`
	HeartbeatDueMs    int64   `json:"heartbeat_due_ms,string"`
	HeartbeatDueMsMax int64   `json:"heartbeat_due_ms_max,string"`
	Abstaining        bool    `json:"abstaining"`
	StateIsLost       bool    `json:"state_is_lost"`
	DiskFreeBytes     int64   `json:"disk_free_bytes,string"`
	MemoryBytes       int64   `json:"memory_bytes,string"`
	Version           string  `json:"version"`
	Events            []event `json:"events"`
}

type clusterMember struct {
	Source     source   `json:"source"`
	IsLearner  bool     `json:"is_learner"`
	ClientURLs []string `json:"client_urls"`
	Report     *report  `json:"report"`
}

type clusterView struct {
	MemberID uint64          `json:"member_id,string"`
	Members  []clusterMember `json:"members"`
}

func (c caller) cluster() (view clusterView, err error) {
	err = c.post("/datum/v1/cluster", struct{}{}, &view)
	return view, err
}

// awaitLeader returns a view in which all running members have answered and follow one leader, and
// the place of that leader. The others must be unreachable.
func awaitLeader(t *testing.T, cluster *launcher.Cluster, asking caller) (view clusterView, leader int) {
	t.Helper()
	must.Eventually(t, "a leader", func(context.Context) (err error) {
		if view, err = asking.cluster(); err != nil {
			return err
		}
		leader = slices.IndexFunc(view.Members, func(member clusterMember) bool {
			return member.Report != nil && member.Report.Role == "LEADER"
		})
		if leader < 0 || len(view.Members) != len(cluster.Members) {
			return must.NotYet("a leader or a member is missing: %+v", view)
		}
		for i, member := range view.Members {
			right := member.Source.Outcome == "UNREACHABLE" && member.Report == nil
			if cluster.Member(i).Running() {
				right = member.Report != nil && !member.Report.Abstaining &&
					member.Report.Leader == view.Members[leader].Source.ID
			}
			if !right || !slices.Equal(member.ClientURLs, []string{cluster.Member(i).ClientURL}) ||
				member.Source.Name != cluster.Member(i).Name {
				return must.NotYet("member %d is %+v with %+v", i, member, member.Report)
			}
		}
		return nil
	})
	return view, leader
}

func checkReport(t *testing.T, r *report) {
	t.Helper()
	runs, longest, stands := r.LeaderDueMs, r.LeaderDueMsMax, r.HeartbeatDueMs
	if r.Role == "LEADER" {
		runs, longest, stands = r.HeartbeatDueMs, r.HeartbeatDueMsMax, r.LeaderDueMs
	}
	if runs <= 0 || runs > longest || stands != 0 || r.LeaderDueMsMax != 4000 || r.HeartbeatDueMsMax != 100 {
		t.Errorf("wrong clocks: %+v", r)
	}
	if r.AppliedIndex == 0 || r.DiskFreeBytes <= 0 || r.MemoryBytes < 1<<20 || r.Version == "" {
		t.Errorf("a value is missing: %+v", r)
	}
	for i, each := range r.Events {
		if each.Number != uint64(i+1) || each.AgoMs < 0 || i > 0 && each.AgoMs > r.Events[i-1].AgoMs {
			t.Errorf("event %d is out of order: %+v", i, r.Events)
		}
	}
	if last := r.Events[len(r.Events)-1]; last.election != r.election {
		t.Errorf("the last event is %+v, but the state is %+v", last, r.election)
	}
}

func TestTheElectionAfterALeadersDeathIsInTheEvents(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 3, flags...)
	before, first := awaitLeader(t, cluster, caller{member: cluster.Member(0)})
	for _, member := range before.Members {
		checkReport(t, member.Report)
	}

	must.Succeed(t, cluster.Member(first).Kill9())
	survivor := (first + 1) % 3
	after, second := awaitLeader(t, cluster, caller{member: cluster.Member(survivor)})
	if after.MemberID != after.Members[survivor].Source.ID {
		t.Errorf("member %d answers as %x", survivor, after.MemberID)
	}
	winner, voter := after.Members[second].Report, after.Members[3-first-second].Report
	checkReport(t, winner)
	checkReport(t, voter)
	id, term := after.Members[second].Source.ID, winner.Term
	steps := winner.Events[len(winner.Events)-3:]
	if term <= before.Members[first].Report.Term ||
		steps[0].Role != "PRE_CANDIDATE" || steps[0].Term != term-1 ||
		steps[1].election != (election{"CANDIDATE", term, id, 0}) ||
		steps[2].election != (election{"LEADER", term, id, id}) {
		t.Errorf("the winner's events: %+v", winner.Events)
	}
	if !slices.ContainsFunc(voter.Events, func(e event) bool { return e.election == election{"", term, id, 0} }) {
		t.Errorf("the vote is missing: %+v", voter.Events)
	}
}

func TestUsersSeeTheClusterWithoutAQuorum(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 2, flags...)
	must.Succeed(t, cluster.TurnOnAuthentication(inTime(t)))
	last := cluster.Member(0)
	app, root := logIn(t, last, "app"), logIn(t, last, "root")
	must.Succeed(t, cluster.Member(1).Kill9())

	must.Eventually(t, "a lost quorum", func(context.Context) error {
		view, err := app.cluster()
		if err != nil {
			return err
		}
		own := view.Members[0].Report
		if own.Role != "PRE_CANDIDATE" || own.Leader != 0 || view.Members[1].Source.Outcome != "UNREACHABLE" {
			return must.NotYet("%+v with %+v", view, own)
		}
		return nil
	})
	health, err := root.health()
	must.Succeed(t, err)
	if health.Members[0].QuotaBytes == 0 || health.Members[1].Source.Outcome != "UNREACHABLE" {
		t.Errorf("the health is %+v", health)
	}
	if _, err := app.health(); codeOf(err) != int(codes.PermissionDenied) {
		t.Errorf("Health for a user who is no administrator: %v", err)
	}
	if _, err := (caller{member: last}).cluster(); codeOf(err) != int(codes.InvalidArgument) {
		t.Errorf("Cluster without a token: %v", err)
	}
}

func TestCallsDoNotPileUpBehindAHungMember(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 2, flags...)
	asking, hung := caller{member: cluster.Member(0)}, 1

	// A round may be too slow to reach the limit, or come after the member was disconnected.
	must.Eventually(t, "refused calls", func(context.Context) error {
		awaitLeader(t, cluster, asking)
		must.Succeed(t, cluster.Member(hung).Pause())
		defer func() { must.Succeed(t, cluster.Member(hung).Resume()) }()
		const calls = 100
		ends := make(chan error)
		for range calls {
			go func() {
				view, err := asking.cluster()
				if err == nil && view.Members[hung].Source.Outcome != "UNREACHABLE" {
					err = fmt.Errorf("the paused member is %+v", view.Members[hung])
				}
				ends <- err
			}()
		}
		answered, refused := 0, 0
		for range calls {
			switch err := <-ends; {
			case err == nil:
				answered++
			case codeOf(err) == int(codes.ResourceExhausted):
				refused++
			default:
				t.Error(err)
			}
		}
		if answered < 32 || refused == 0 {
			return must.NotYet("%d calls were answered and %d refused", answered, refused)
		}
		return nil
	})
	awaitLeader(t, cluster, asking)
}

func TestAMemberThatHasLostItsStateReportsToo(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 2, flags...)
	damaged := caller{member: cluster.Member(0)}
	// The stop writes the state to files. Without the other member, no leader replaces it.
	must.Succeed(t, damaged.member.Stop())
	must.Succeed(t, cluster.Member(1).Kill9())
	must.Succeed(t, damaged.member.Launch())
	must.Recover(t, "the start", func(context.Context) error {
		_, err := damaged.cluster()
		return err
	})

	must.Eventually(t, "a lost state", func(context.Context) error {
		files, err := filepath.Glob(filepath.Join(damaged.member.DataDir(), "state-*", "*.sst"))
		must.Succeed(t, err)
		for _, file := range files {
			// RocksDB may have deleted it since.
			_ = os.Truncate(file, 1)
		}
		view, err := damaged.cluster()
		must.Succeed(t, err)
		if len(view.Members) != 2 || !view.Members[0].Report.StateIsLost {
			return must.NotYet("%+v with %+v", view, view.Members[0].Report)
		}
		return nil
	})
	_, err := damaged.health()
	must.Succeed(t, err)
}

func TestALearnerReportsToo(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 1, flags...)
	learner, err := cluster.Extend(launcher.Place{})
	must.Succeed(t, err)
	_, err = connect(t, cluster, cluster.Member(0), "").MemberAddAsLearner(inTime(t), []string{learner.PeerURL})
	must.Succeed(t, err)
	must.Succeed(t, learner.Launch())
	must.Succeed(t, learner.WaitReady(time.Minute))

	view, _ := awaitLeader(t, cluster, caller{member: learner})
	if own := view.Members[1]; !own.IsLearner || own.Report.LeaderDueMs != 0 || view.Members[0].IsLearner {
		t.Errorf("the learner is %+v with %+v", own, own.Report)
	}
	_, err = caller{member: learner}.health()
	must.Succeed(t, err)
}
