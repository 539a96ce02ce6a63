// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/must"
)

const backups = "--backup-dir=backups"

// backedUp waits for a backup that has begun after this call.
func (s *set) backedUp(i int) {
	s.t.Helper()
	count := func() int { return strings.Count(s.pods[i].Log(), "backup written") }
	before := count()
	must.Happen(s.t, "two backups", func() bool { return count() >= before+2 })
}

func TestTwoMembersWithBackupsDoNotBeginAnew(t *testing.T) {
	s := startSet(t, 3, backups)
	s.said(1, "backup written")
	s.stop(0)
	s.lose(1, 2)
	// The backups of one member stop the other too.
	for _, file := range s.files("backups/p2-*") {
		must.Succeed(t, os.Remove(file))
	}
	s.start(1, 2)
	s.wait(`backups of earlier data.*--restore-from=members`, 1, 2)
}

func TestTwoMembersWaitForTheSurvivorAndGoOnFromIt(t *testing.T) {
	s := startSet(t, 3, auto)
	s.put("last")
	s.has("last")
	s.stop(1)
	s.lose(0, 2)
	s.start(0, 2)
	s.wait(`all members to run without data.*start the members that are down`, 0, 2)
	s.start(1)
	s.wait(`may be the last copy.*--restore-from=members`, 0, 2)
	s.restore("a", "members")
	s.has("last")
}

func TestAllMembersGoOnFromTheNewestBackupButOnlyOnce(t *testing.T) {
	s := startSet(t, 3, auto, backups, "--backup-interval=1s")
	s.stop(0)
	s.put("saved")
	s.backedUp(2)
	s.lose(0, 1, 2)
	s.start(0, 1, 2)
	s.wait(`backups of earlier data`, 0, 1, 2)
	s.restore("a", "backups")
	s.has("saved")

	used := s.put("later")
	s.lose(0, 1, 2)
	s.restore("b", "empty")
	s.has("")
	if revision := s.put("new"); revision <= used {
		t.Fatalf("revision %d follows %d", revision, used)
	}
	s.lose(0, 1, 2)
	s.start(0, 1, 2)
	s.wait(`this restore was done before`, 0, 1, 2)
}

func TestOfBackupsOfOneSecondTheNewestWholeOneIsRestored(t *testing.T) {
	s := startSet(t, 3, auto)
	s.run("mkdir", "backups")
	name := func(i int) string { return fmt.Sprintf("backups/p%d-20260301T120000Z-0123456789abcdef-1.db", i) }
	for i := range 3 {
		s.put(name(i))
		s.has(name(i))
		s.ctl("snapshot", "save", name(i))
	}
	s.run("truncate", "--size=-1", name(2))
	s.restore("a", "backups", backups)
	s.has(name(1))
}

func TestAMemberWithAnArchiveDoesNotBeginAnew(t *testing.T) {
	s := startSet(t, 1, "--archive-url=file://"+t.TempDir())
	s.said(0, "archive.*backup")
	first := s.put("first")
	s.put("last")
	s.lose(0)
	s.start(0)
	s.wait(`earlier data in the archive.*--restore-from`, 0)
	s.restore("a", "archive")
	s.has("last")
	s.said(0, "archive timeline begun timeline=2")

	s.restore("b", "archive", fmt.Sprint("--restore-to=", first))
	s.has("first")
	s.said(0, "archive timeline begun timeline=3")
	s.restore("c", "members")
	s.said(0, "archive timeline begun timeline=4")
	s.lose(0)
	s.order("b", "archive")
	s.start(0)
	s.wait(`this restore was done before`, 0)
}

func TestAMemberRejoinsAfterARestoreWithAnotherToken(t *testing.T) {
	s := startSet(t, 3)
	s.put("saved")
	s.has("saved")
	file := filepath.Join(s.home, "saved.db")
	s.ctl("snapshot", "save", file)
	s.restoreByHand(file)
	s.start(0, 1, 2)
	s.whole()
	s.lose(2)
	s.start(2)
	s.whole()
	s.has("saved")
}

func TestARestoredMemberCanBeForcedIfTheOthersNeverJoin(t *testing.T) {
	s := startSet(t, 3, auto)
	s.put("saved")
	s.ctl("snapshot", "save", "saved.db")
	s.restoreOnlyTheFirst(s.home + "/saved.db")
	s.flags = []string{"--force-new-cluster"}
	s.restart(0)
	s.write(0, "alone")
}

func TestARestoreFromMembersAsksIfAReaderHasLaterWrites(t *testing.T) {
	t.Parallel()
	t.Run("of the same history", func(t *testing.T) { asksForAReader(t, false) })
	t.Run("of a later history", func(t *testing.T) { asksForAReader(t, true) })
}

func asksForAReader(t *testing.T, isRestored bool) {
	s := startSet(t, 3, auto)
	launchReader := func() {
		must.Succeed(t, s.pods[5].Launch(s.list(5), "--join-as-learner", "--learner-serves"))
	}
	launchReader()
	s.await(5, "/readyz")
	s.read(0)
	s.stop(0)
	if isRestored {
		s.order("without", "members", "--initial-cluster=p1="+s.pods[1].PeerURL+",p2="+s.pods[2].PeerURL)
		s.restart(1, 2)
	}
	s.write(5, "later")
	s.kill(5, 1, 2)
	s.lose(1, 2)
	// As before format 7, only the reader's log has its last entries.
	s.run("rm", "-f", "p5.datum/log/trail")
	launchReader()
	s.said(5, "listening member")
	s.order("a", "members")
	s.start(0, 1, 2)
	s.said(0, "p5 at .* is not listed and has other entries")
	s.stop(5)
	s.restart(0)
	s.said(0, "p5 at .* is not listed and has other entries")
	s.run(os.Getenv("DATUMCTL"), "snapshot", "save", "--data-dir=p5.datum", "reader.db")
	s.restore("a", s.home+"/reader.db")
	s.has("later")
	// Now only the reader knows the highest revision.
	launchReader()
	highest := s.write(5, "last")
	s.lose(0, 1, 2)
	// A reader that does not serve has not opened its state.
	s.flags = nil
	s.restoreByHand("reader.db")
	s.start(0, 1, 2)
	// The first start on these directories would ignore the restore's flags.
	s.whole()
	// The reader logs an error, restarts, and answers again when it logs this warning.
	s.said(5, "\twarn\t.*member does not serve")
	s.restore("b", s.home+"/reader.db")
	if next := s.put("next"); next <= highest {
		t.Errorf("revision %d was given out twice", next)
	}
}

func TestARestoreFromMembersAsksForAVoterWhoseNameHasANewHost(t *testing.T) {
	s := startSet(t, 3, auto)
	s.ctl("snapshot", "save", "old.db")
	s.put("later")
	s.lose(0, 1)
	// A restore by hand descends from the history of p2, but has not replaced it.
	s.run(os.Getenv("DATUMCTL"), "snapshot", "restore", "old.db", "--name=p0", "--data-dir=p0.datum", s.list(),
		"--initial-advertise-peer-urls="+s.pods[0].PeerURL, "--initial-cluster-token="+s.home)
	s.start(0)
	s.said(0, "data loaded")
	s.stop(0)
	s.order("a", "members", strings.Replace(s.list(), s.pods[2].PeerURL, s.pods[3].PeerURL, 1))
	s.start(0, 1)
	must.Succeed(t, s.pods[3].Launch(append(s.flags, "--name=p2")...))
	s.said(1, "p2 at "+s.pods[2].PeerURL+" is not listed and has other entries")
}

func TestARestoreWithAShorterListCountsTheVoterThatWaits(t *testing.T) {
	s := startSet(t, 3, auto)
	s.stop(0)
	var highest int64
	for range 30 {
		highest = s.put("later")
	}
	s.stop(1, 2)
	// As before format 7.
	s.run("rm", "p2.datum/log/trail")
	s.order("a", "members")
	s.start(2)
	s.said(2, "waiting to restore")
	s.startAlone(0, s.flags...)
	s.said(0, "p2 at .* is not listed and has other entries")
	s.stop(0, 2)
	s.order("a", "file://"+s.home+"/missing")
	s.start(2)
	s.said(2, "waiting to restore")
	s.startAlone(0, "--restore-id=b", "--restore-from=member:p0", "--restore-bump-revision=1")
	if next := s.write(0, "next"); next <= highest {
		t.Errorf("revision %d was given out twice", next)
	}
}

func TestARestoreFromMembersAsksIfLaterWritesWereSetAside(t *testing.T) {
	s := startSet(t, 3, auto)
	s.stop(2)
	s.call(0, "a write without a revision", func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.Grant(ctx, 600)
		return err
	})
	s.stop(0, 1)
	s.run("sh", "-c", "rm -r p0.datum/meta* p1.datum/meta*")
	s.start(0, 1)
	s.wait("waiting to join", 0, 1)
	s.order("a", "members")
	s.restart(s.all()...)
	s.wait("has other data, which may have later entries", 0, 1)
}

func TestARestoreGoesOnAboveTheRevisionsThatWereSetAside(t *testing.T) {
	t.Parallel()
	for _, listed := range []int{2, 1} {
		t.Run(fmt.Sprint(listed), func(t *testing.T) {
			s := startSet(t, 2, auto)
			s.restore("a", "empty")
			given := s.put("second")
			s.stop(0, 1)
			s.run("sh", "-c", "rm -r p?.datum/member p?.datum/state-*")
			s.flags = nil
			s.start(0, 1)
			s.whole()
			s.lose(0)
			s.size = listed
			s.order("b", "empty")
			s.restart(s.all()...)
			if next := s.put("third"); next <= given {
				t.Fatalf("revision %d follows %d", next, given)
			}
		})
	}
}
