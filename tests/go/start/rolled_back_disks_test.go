// SPDX-License-Identifier: Apache-2.0

package start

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
	"datum.dev/tests/start/statefulset"
)

// snapshot copies the disks of p0 and p1, between the values "older" and "later". With a restart,
// the cluster goes on in the term that these copies will use again.
func snapshot(s *statefulset.Set, restarts bool) {
	s.T.Helper()
	s.Put("older")
	s.Has("older")
	if restarts {
		s.Stop(0, 1, 2)
	}
	for _, pod := range s.Pods[:2] {
		if !restarts {
			must.Succeed(s.T, pod.Pause())
		}
		s.Run("cp", "-a", pod.DataDir(), pod.Name+".snapshot")
		if !restarts {
			must.Succeed(s.T, pod.Resume())
		}
	}
	if restarts {
		s.Start(0, 1, 2)
	}
	s.Put("later")
	// A member notes its commits a moment later. The first change may be from before that put.
	for range 2 {
		noted, _ := os.ReadFile(s.Pods[2].DataDir() + "/log/trail")
		s.Put("later")
		must.Happen(s.T, "a newer trail", func() bool {
			now, _ := os.ReadFile(s.Pods[2].DataDir() + "/log/trail")
			return !bytes.Equal(now, noted)
		})
	}
}

func goBack(s *statefulset.Set) {
	s.T.Helper()
	s.Lose(0, 1)
	for _, pod := range s.Pods[:2] {
		s.Run("mv", "-T", pod.Name+".snapshot", pod.DataDir())
	}
}

func TestAQuorumThatGoesBackFollowsTheMemberWithTheLaterWrites(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	snapshot(s, false)
	// The copies do not know this voter.
	s.Lose(2)
	s.Start(2)
	s.Whole()
	s.Stop(2)
	s.Kill(0, 1)
	goBack(s)
	// The other two stand for election long before p2 does.
	must.Succeed(t, s.Pods[2].Launch(s.List(), "--election-timeout=6000"))
	s.Said(2, "listening member")
	s.Flags = []string{"--election-timeout=2500"}
	s.Start(0, 1)
	s.Has("later")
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
				s := statefulset.StartNew(t, 3, statefulset.Auto)
				snapshot(s, restarts)
				if absence == "paused" {
					must.Succeed(t, s.Pods[2].Pause())
				} else {
					s.Kill(2)
				}
				goBack(s)
				s.Start(0, 1)
				for range 20 {
					s.Write(0, "branch")
				}
				if absence == "removed" {
					s.Scale(2)
					s.Size = 3
				}
				if absence == "paused" {
					must.Succeed(t, s.Pods[2].Resume())
				} else {
					s.Start(2)
				}
				s.Said(2, "member does not serve.*another branch")
				s.Write(0, "goes on")
				s.Stop(0, 1, 2)
				if copies := s.Inspect("p0.datum", "p2.datum"); !copies[0].Newest || !copies[1].Newest {
					t.Fatalf("only the operator can choose: %+v", copies)
				}
				s.Order("a", "members")
				s.Start(0, 1, 2)
				s.Said(0, "your choice")
				s.Restore("b", "member:p2")
				s.Has("later")
			})
		}
	}
}

func TestAMemberThatHasMissedManyTermsFollowsOnlyItsOwnBranch(t *testing.T) {
	t.Parallel()
	for _, forks := range []bool{false, true} {
		t.Run(fmt.Sprint("forks=", forks), func(t *testing.T) {
			s := statefulset.StartNew(t, 3, statefulset.Auto)
			snapshot(s, false)
			s.Kill(2)
			if forks {
				goBack(s)
				s.Start(0, 1)
			}
			s.Write(0, "has a leader")
			ids := []uint64{s.NumberOf(0), s.NumberOf(1)}
			for term := range 270 {
				s.Call(1-term%2, "a new term", func(ctx context.Context, client *clientv3.Client) error {
					if _, err := client.MoveLeader(ctx, ids[term%2]); !errors.Is(err, rpctypes.ErrNotLeader) {
						return err
					}
					return nil
				})
				s.Write(term%2, "many terms")
			}
			s.Stop(0)
			if copies := s.Inspect("p0.datum", "p2.datum"); copies[1].Newest != forks {
				t.Errorf("copies: %+v", copies)
			}
			s.Start(0, 2)
			if !forks {
				s.Has("many terms")
				return
			}
			s.Said(2, "member does not serve.*another branch")
			s.Stop(0, 1, 2)
			s.Restore("a", "member:p2")
			s.Has("later")
		})
	}
}

func TestADiskThatGoesBackDoesNotDeleteTheLaterBackup(t *testing.T) {
	for _, suffix := range []string{"keep", "upgrade"} {
		t.Run(suffix, func(t *testing.T) { keepsTheLaterBackup(t, suffix) })
	}
}

func keepsTheLaterBackup(t *testing.T, suffix string) {
	s := statefulset.StartNew(t, 1, "--backup-dir=saved", "--backup-interval=1s", "--backup-keep=1")
	twoMore := func() {
		count := func() int { return strings.Count(s.Pods[0].Log(), "backup written") }
		before := count()
		must.Happen(t, "two backups", func() bool { return count() >= before+2 })
		s.Stop(0)
	}
	twoMore()
	s.Run("cp", "-a", "p0.datum", "snapshot")
	if suffix == "upgrade" {
		// Release 0.3 has no such file.
		s.Run("rm", "snapshot/log/last-backup")
	}
	s.Start(0)
	s.Put("later")
	highest := s.Put("later")
	twoMore()
	s.Lose(0)
	s.Run("mv", "-T", "snapshot", "p0.datum")
	s.Start(0)
	twoMore()
	kept := s.Files("saved/*." + suffix)
	if len(kept) != 1 {
		t.Fatalf("kept %q", kept)
	}
	s.Restore("b", "members", "--restore-bump-revision=1")
	if next := s.Put("next"); next <= highest {
		t.Errorf("revision %d was given out twice", next)
	}
	s.Restore("a", kept[0])
	s.Has("later")
}
