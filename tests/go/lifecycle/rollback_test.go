// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/must"
)

func (s *set) kill(pods ...int) {
	s.t.Helper()
	for _, i := range pods {
		must.Succeed(s.t, s.pods[i].Kill9())
	}
}

// snapshot copies the disks of p0 and p1, between the values "older" and "later". With a restart,
// the cluster goes on in the term that these copies will use again.
func (s *set) snapshot(restarts bool) {
	s.t.Helper()
	s.put("older")
	s.has("older")
	if restarts {
		s.stop(0, 1, 2)
	}
	for _, pod := range s.pods[:2] {
		if !restarts {
			must.Succeed(s.t, pod.Pause())
		}
		s.run("cp", "-a", pod.DataDir(), pod.Name+".snapshot")
		if !restarts {
			must.Succeed(s.t, pod.Resume())
		}
	}
	if restarts {
		s.start(0, 1, 2)
	}
	s.put("later")
	// A member notes its commits a moment later. The first change may be from before that put.
	for range 2 {
		noted, _ := os.ReadFile(s.pods[2].DataDir() + "/log/trail")
		s.put("later")
		must.Happen(s.t, "a newer trail", func() bool {
			now, _ := os.ReadFile(s.pods[2].DataDir() + "/log/trail")
			return !bytes.Equal(now, noted)
		})
	}
}

func (s *set) goBack() {
	s.t.Helper()
	s.lose(0, 1)
	for _, pod := range s.pods[:2] {
		s.run("mv", "-T", pod.Name+".snapshot", pod.DataDir())
	}
}

func TestAQuorumThatGoesBackFollowsTheMemberWithTheLaterWrites(t *testing.T) {
	s := startSet(t, 3, auto)
	s.snapshot(false)
	// The copies do not know this voter.
	s.lose(2)
	s.start(2)
	s.whole()
	s.stop(2)
	s.kill(0, 1)
	s.goBack()
	// The other two stand for election long before p2 does.
	must.Succeed(t, s.pods[2].Launch(s.list(), "--election-timeout=6000"))
	s.said(2, "listening member")
	s.flags = []string{"--election-timeout=2500"}
	s.start(0, 1)
	s.has("later")
}

func TestAMemberKeepsTheWritesThatItsQuorumHasLost(t *testing.T) {
	t.Parallel()
	for _, restarts := range []bool{false, true} {
		for _, absence := range []string{"killed", "paused", "removed"} {
			// The usual run has each absence once, and both kinds of snapshots.
			if restarts != (absence == "killed") && !must.RunLong() {
				continue
			}
			t.Run(fmt.Sprint(absence, "/restarts=", restarts), func(t *testing.T) {
				s := startSet(t, 3, auto)
				s.snapshot(restarts)
				if absence == "paused" {
					must.Succeed(t, s.pods[2].Pause())
				} else {
					s.kill(2)
				}
				s.goBack()
				s.start(0, 1)
				for range 20 {
					s.write(0, "branch")
				}
				if absence == "removed" {
					s.scale(2)
					s.size = 3
				}
				if absence == "paused" {
					must.Succeed(t, s.pods[2].Resume())
				} else {
					s.start(2)
				}
				s.said(2, "member does not serve.*another branch")
				s.write(0, "goes on")
				s.stop(0, 1, 2)
				if copies := s.inspect("p0.datum", "p2.datum"); !copies[0].Newest || !copies[1].Newest {
					t.Fatalf("only the operator can choose: %+v", copies)
				}
				s.order("a", "members")
				s.start(0, 1, 2)
				s.said(0, "your choice")
				s.restore("b", "member:p2")
				s.has("later")
			})
		}
	}
}

func TestAMemberThatHasMissedManyTermsFollowsOnlyItsOwnBranch(t *testing.T) {
	t.Parallel()
	for _, forks := range []bool{false, true} {
		t.Run(fmt.Sprint("forks=", forks), func(t *testing.T) {
			s := startSet(t, 3, auto)
			s.snapshot(false)
			s.kill(2)
			if forks {
				s.goBack()
				s.start(0, 1)
			}
			s.write(0, "has a leader")
			ids := []uint64{s.numberOf(0), s.numberOf(1)}
			for term := range 270 {
				s.call(1-term%2, "a new term", func(ctx context.Context, client *clientv3.Client) error {
					if _, err := client.MoveLeader(ctx, ids[term%2]); !errors.Is(err, rpctypes.ErrNotLeader) {
						return err
					}
					return nil
				})
				s.write(term%2, "many terms")
			}
			s.stop(0)
			if copies := s.inspect("p0.datum", "p2.datum"); copies[1].Newest != forks {
				t.Errorf("copies: %+v", copies)
			}
			s.start(0, 2)
			if !forks {
				s.has("many terms")
				return
			}
			s.said(2, "member does not serve.*another branch")
			s.stop(0, 1, 2)
			s.restore("a", "member:p2")
			s.has("later")
		})
	}
}

func TestADiskThatGoesBackDoesNotDeleteTheLaterBackup(t *testing.T) {
	for _, suffix := range []string{"keep", "upgrade"} {
		t.Run(suffix, func(t *testing.T) { keepsTheLaterBackup(t, suffix) })
	}
}

func keepsTheLaterBackup(t *testing.T, suffix string) {
	s := startSet(t, 1, "--backup-dir=saved", "--backup-interval=1s", "--backup-keep=1")
	twoMore := func() {
		count := func() int { return strings.Count(s.pods[0].Log(), "backup written") }
		before := count()
		must.Happen(t, "two backups", func() bool { return count() >= before+2 })
		s.stop(0)
	}
	twoMore()
	s.run("cp", "-a", "p0.datum", "snapshot")
	if suffix == "upgrade" {
		// Release 0.3 has no such file.
		s.run("rm", "snapshot/log/last-backup")
	}
	s.start(0)
	s.put("later")
	highest := s.put("later")
	twoMore()
	s.lose(0)
	s.run("mv", "-T", "snapshot", "p0.datum")
	s.start(0)
	twoMore()
	kept := s.files("saved/*." + suffix)
	if len(kept) != 1 {
		t.Fatalf("kept %q", kept)
	}
	s.restore("b", "members", "--restore-bump-revision=1")
	if next := s.put("next"); next <= highest {
		t.Errorf("revision %d was given out twice", next)
	}
	s.restore("a", kept[0])
	s.has("later")
}
