// SPDX-License-Identifier: Apache-2.0

package restore

import (
	"net"
	"strings"
	"testing"

	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

// restoreOnlyTheFirst ends p0 after its restore, and the others before they have joined it.
func restoreOnlyTheFirst(s *statefulset.Set, from string) {
	s.T.Helper()
	s.Stop(0, 1, 2)
	taken := must.Return[net.Listener](s.T)(net.Listen("tcp", strings.TrimPrefix(s.Pods[0].ClientURL, "http://")))
	defer taken.Close()
	s.Order("a", from)
	s.Start(0, 1, 2)
	s.Said(0, "cluster restored")
	must.Succeed(s.T, s.Pods[0].WaitEnd(must.Patience))
	s.Caused = s.Pods[0].Crashes()
	s.Stop(1, 2)
}

func TestATrialRestoreOnOneHostEvictsNobody(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Save("old.db")
	s.Put("newer")
	s.Stop(2)
	s.StartAlone(2, "--data-dir=trial", "--restore-id=look", "--restore-from=old.db")
	s.Said(2, "was not told to restore|"+statefulset.Yields+"|ready to serve")
	s.Wait("", 2)
	s.Restart(2)
	s.Whole()
	s.Has("newer")
}

func TestMembersThatHaveConsentedTakeNoWriteThatTheRestoreWouldDrop(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Write(0, "saved")
	s.Save("old.db")
	restoreOnlyTheFirst(s, "old.db")
	s.Flags = nil
	s.Start(1, 2)
	s.Wait("waiting to|ready to serve", 1, 2)
	s.Start(0)
	s.Whole()
	s.Has("saved")
}

func TestARestoredMemberTakesNoWritesAloneAfterARestart(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	restoreOnlyTheFirst(s, "member:p0")
	for range 2 {
		s.Restart(0)
		s.Read(0)
		if s.TakesWrites(0) || s.Passes(0, "/readyz") {
			t.Fatal("the only copy takes writes")
		}
	}
	s.Start(1, 2)
	s.Whole()
	s.Put("with a majority")
}

func TestARestoreThatHasFilledTheDiskCanBeCancelled(t *testing.T) {
	must.BeRoot(t, "it mounts a small disk")
	s := statefulset.New(t, 3, statefulset.Auto)
	s.Run("mkdir", "p0.datum")
	s.Run("mount", "-t", "tmpfs", "-o", "size=400m", "small", "p0.datum")
	t.Cleanup(func() {
		defer s.Run("umount", "--lazy", "p0.datum")
		// A member ends by itself if its disk is taken away.
		s.Stop(0)
	})
	s.Start(0, 1, 2)
	s.Whole()
	s.Put("kept")
	s.Stop(0, 1, 2)
	// A kill in the middle of a restore leaves this.
	s.Run("sh", "-c", "mkdir p0.datum/restoring; cd p0.datum/restoring; touch swap; ! head -c 400M /dev/zero >source.db")
	s.Start(0, 1, 2)
	s.Whole()

	s.Stop(0, 1, 2)
	s.Run("fallocate", "--length=180M", "p0.datum/ballast")
	s.Order("a", "member:p1")
	s.Start(0, 1, 2)
	s.Wait("MiB of free space on p0", 0, 1, 2)
	s.Flags = nil
	s.Restart(0, 1, 2)
	s.Whole()
	s.Has("kept")
}

func TestOldRestoreFlagsDoNotUndoTheRunbook(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Save("spring.db")
	s.Write(0, "before")
	s.Save("before.db")
	s.Restore("spring", "spring.db")
	s.Write(0, "after")
	s.Save("after.db")
	// Only the first file knows the name of the restore.
	for _, name := range []string{"after", "before"} {
		s.RestoreByHand(name + ".db")
		s.Start(0, 1, 2)
		s.Whole()
		s.Restart(0, 1, 2)
		s.Has(name)
	}
}

func TestASeedDoesNotRunAgainAfterBackupsOrAnArchiveWereAdded(t *testing.T) {
	t.Parallel()
	for name, flag := range map[string]string{"backups": statefulset.Backups, "archive": "--archive-url=file://" + t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			s := statefulset.StartNew(t, 3, statefulset.Auto)
			s.Save("seed.db")
			s.Restore("seed", "seed.db")
			s.Order("seed", "seed.db", flag)
			s.Restart(0, 1, 2)
			s.Whole()
			must.Happen(t, "a backup", func() bool {
				return strings.Contains(s.Pods[0].Log()+s.Pods[1].Log()+s.Pods[2].Log(), "backup written")
			})
			s.Put("newer")
			s.Lose(0, 1, 2)
			s.Start(0, 1, 2)
			s.Wait("waiting to restore", 0, 1, 2)
		})
	}
}

func TestARestoreJumpsAboveTheRevisionsOfARestoreByHand(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Save("saved.db")
	s.RestoreByHand("saved.db", "--bump-revision=5000000000", "--mark-compacted")
	s.Start(0, 1, 2)
	s.Whole()
	used := s.Put("by hand")
	s.Restore("a", "saved.db")
	if revision := s.Put("by flags"); revision <= used {
		t.Fatalf("revision %d follows %d", revision, used)
	}
}

func TestAnOldDiskWithAHigherTermIsNotRestoredUnasked(t *testing.T) {
	s := statefulset.StartNew(t, 1, statefulset.Auto)
	s.Stop(0)
	s.Run("cp", "-a", "p0.datum", "snapshot")
	s.Start(0)
	s.Grow()
	s.Put("kept")
	s.Stop(2, 1, 0)
	s.Lose(0)
	s.Run("mv", "-T", "snapshot", "p0.datum")
	for s.Inspect("p0.datum")[0].Term <= max(s.Inspect("p1.datum")[0].Term, s.Inspect("p2.datum")[0].Term) {
		s.Start(0)
		s.Await(0, "/readyz")
		s.Stop(0)
	}
	s.Order("a", "members")
	s.Start(0, 1, 2)
	s.Wait("your choice|data loaded", 0, 1, 2)
}

func TestAMemberThatWasRestoredByHandTakesTheRestoreThatItAdvises(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Write(0, "saved")
	s.Save("saved.db")
	s.Put("unwanted")
	s.Lose(2)
	s.Write(0, "unwanted")
	s.Ctl("snapshot", "restore", "saved.db", "--name=p2", "--data-dir=p2.datum", s.List(),
		"--initial-advertise-peer-urls="+s.Pods[2].PeerURL)
	s.Start(2)
	s.Said(2, statefulset.Yields)
	s.Restore("a", "member:p2")
	s.Has("saved")
}
