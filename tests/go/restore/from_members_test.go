// SPDX-License-Identifier: Apache-2.0

package restore

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

func asksForAReader(t *testing.T, isRestored bool) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	launchReader := func() {
		must.Succeed(t, s.Pods[5].Launch(s.List(5), "--join-as-learner", "--learner-serves"))
	}
	launchReader()
	s.Await(5, "/readyz")
	s.Read(0)
	s.Stop(0)
	if isRestored {
		s.Order("without", "members", "--initial-cluster=p1="+s.Pods[1].PeerURL+",p2="+s.Pods[2].PeerURL)
		s.Restart(1, 2)
	}
	s.Write(5, "later")
	s.Kill(5, 1, 2)
	s.Lose(1, 2)
	// As before format 7, only the reader's log has its last entries.
	s.Run("rm", "-f", "p5.datum/log/trail")
	launchReader()
	s.Said(5, "listening member")
	s.Order("a", "members")
	s.Start(0, 1, 2)
	s.Said(0, "p5 at .* is not listed and has other entries")
	s.Stop(5)
	s.Restart(0)
	s.Said(0, "p5 at .* is not listed and has other entries")
	s.Ctl("snapshot", "save", "--data-dir=p5.datum", "reader.db")
	s.Restore("a", s.Home+"/reader.db")
	s.Has("later")
	// Now only the reader knows the highest revision.
	launchReader()
	highest := s.Write(5, "last")
	s.Lose(0, 1, 2)
	// A reader that does not serve has not opened its state.
	s.Flags = nil
	s.RestoreByHand("reader.db")
	s.Start(0, 1, 2)
	// The first start on these directories would ignore the restore's flags.
	s.Whole()
	// The reader logs an error, restarts, and answers again when it logs this warning.
	s.Said(5, "\twarn\t.*member does not serve")
	s.Restore("b", s.Home+"/reader.db")
	if next := s.Put("next"); next <= highest {
		t.Errorf("revision %d was given out twice", next)
	}
}

func TestAMemberRejoinsAfterARestoreWithAnotherToken(t *testing.T) {
	s := statefulset.StartNew(t, 3)
	s.Put("saved")
	s.Has("saved")
	file := filepath.Join(s.Home, "saved.db")
	s.Save(file)
	s.RestoreByHand(file)
	s.Start(0, 1, 2)
	s.Whole()
	s.Lose(2)
	s.Start(2)
	s.Whole()
	s.Has("saved")
}

func TestARestoredMemberCanBeForcedIfTheOthersNeverJoin(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Put("saved")
	s.Save("saved.db")
	restoreOnlyTheFirst(s, s.Home+"/saved.db")
	s.Flags = []string{"--force-new-cluster"}
	s.Restart(0)
	s.Write(0, "alone")
}

func TestARestoreFromMembersAsksIfAReaderHasLaterWrites(t *testing.T) {
	t.Parallel()
	t.Run("of the same history", func(t *testing.T) { asksForAReader(t, false) })
	t.Run("of a later history", func(t *testing.T) { asksForAReader(t, true) })
}

func TestARestoreFromMembersAsksForAVoterWhoseNameHasANewHost(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Save("old.db")
	s.Put("later")
	s.Lose(0, 1)
	// The restored member would yield to a leader.
	s.Said(2, "member has no leader")
	// A restore by hand descends from the history of p2, but has not replaced it.
	s.Ctl("snapshot", "restore", "old.db", "--name=p0", "--data-dir=p0.datum", s.List(),
		"--initial-advertise-peer-urls="+s.Pods[0].PeerURL, "--initial-cluster-token="+s.Home)
	s.Start(0)
	s.Said(0, "data loaded")
	s.Stop(0)
	s.Order("a", "members", strings.Replace(s.List(), s.Pods[2].PeerURL, s.Pods[3].PeerURL, 1))
	s.Start(0, 1)
	must.Succeed(t, s.Pods[3].Launch(append(s.Flags, "--name=p2")...))
	s.Said(1, "p2 at "+s.Pods[2].PeerURL+" is not listed and has other entries")
}

func TestARestoreWithAShorterListCountsTheVoterThatWaits(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Stop(0)
	var highest int64
	for range 30 {
		highest = s.Put("later")
	}
	s.Stop(1, 2)
	// As before format 7.
	s.Run("rm", "p2.datum/log/trail")
	s.Order("a", "members")
	s.Start(2)
	s.Said(2, "waiting to restore")
	s.StartAlone(0, s.Flags...)
	s.Said(0, "p2 at .* is not listed and has other entries")
	s.Stop(0, 2)
	s.Order("a", "file://"+s.Home+"/missing")
	s.Start(2)
	s.Said(2, "waiting to restore")
	s.StartAlone(0, "--restore-id=b", "--restore-from=member:p0", "--restore-bump-revision=1")
	if next := s.Write(0, "next"); next <= highest {
		t.Errorf("revision %d was given out twice", next)
	}
}

func TestARestoreFromMembersAsksIfLaterWritesWereSetAside(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Stop(2)
	s.Call(0, "a write without a revision", func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.Grant(ctx, 600)
		return err
	})
	s.Stop(0, 1)
	s.Run("sh", "-c", "rm -r p0.datum/meta* p1.datum/meta*")
	s.Start(0, 1)
	s.Wait("waiting to join", 0, 1)
	s.Order("a", "members")
	s.Restart(s.All()...)
	s.Wait("has other data, which may have later entries", 0, 1)
}

func TestARestoreGoesOnAboveTheRevisionsThatWereSetAside(t *testing.T) {
	t.Parallel()
	for _, listed := range []int{2, 1} {
		t.Run(fmt.Sprint(listed), func(t *testing.T) {
			s := statefulset.StartNew(t, 2, statefulset.Auto)
			s.Restore("a", "empty")
			given := s.Put("second")
			s.Stop(0, 1)
			s.Run("sh", "-c", "rm -r p?.datum/member p?.datum/state-*")
			s.Flags = nil
			s.Start(0, 1)
			s.Whole()
			s.Lose(0)
			s.Size = listed
			s.Order("b", "empty")
			s.Restart(s.All()...)
			if next := s.Put("third"); next <= given {
				t.Fatalf("revision %d follows %d", next, given)
			}
		})
	}
}
