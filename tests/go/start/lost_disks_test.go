// SPDX-License-Identifier: Apache-2.0

package start

import (
	"fmt"
	"os"
	"testing"

	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

func TestTwoMembersWithBackupsDoNotBeginAnew(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Backups)
	s.Said(1, "backup written")
	s.Stop(0)
	s.Lose(1, 2)
	// The backups of one member stop the other too.
	for _, file := range s.Files("backups/p2-*") {
		must.Succeed(t, os.Remove(file))
	}
	s.Start(1, 2)
	s.Wait(`backups of earlier data.*If p0 can run.*--restore-from=backups`, 1, 2)
}

func TestTwoMembersWaitForTheSurvivorAndGoOnFromIt(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Put("last")
	s.Has("last")
	s.Stop(1)
	s.Lose(0, 2)
	s.Start(0, 2)
	s.Wait(`all members to run without data.*on p1: start the member`, 0, 2)
	s.Start(1)
	s.Wait(`p1 has revision.*--restore-from=members`, 0, 2)
	s.Restore("a", "members")
	s.Has("last")
}

func TestAllMembersGoOnFromTheNewestBackupButOnlyOnce(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto, statefulset.Backups, "--backup-interval=1s")
	s.Stop(0)
	s.Put("saved")
	s.BackedUp(2)
	s.Lose(0, 1, 2)
	s.Start(0, 1, 2)
	s.Wait(`backups of earlier data`, 0, 1, 2)
	s.Restore("a", "backups")
	s.Has("saved")

	used := s.Put("later")
	s.Lose(0, 1, 2)
	s.Restore("b", "empty")
	s.Has("")
	if revision := s.Put("new"); revision <= used {
		t.Fatalf("revision %d follows %d", revision, used)
	}
	s.Lose(0, 1, 2)
	s.Start(0, 1, 2)
	s.Wait(`this restore was done before`, 0, 1, 2)
}

func TestOfBackupsOfOneSecondTheNewestWholeOneIsRestored(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Run("mkdir", "backups")
	name := func(i int) string { return fmt.Sprintf("backups/p%d-20260301T120000Z-0123456789abcdef-1.db", i) }
	for i := range 3 {
		s.Put(name(i))
		s.Has(name(i))
		s.Save(name(i))
	}
	s.Run("truncate", "--size=-1", name(2))
	s.Restore("a", "backups", statefulset.Backups)
	s.Has(name(1))
}

func TestAMemberWithAnArchiveDoesNotBeginAnew(t *testing.T) {
	s := statefulset.StartNew(t, 1, "--archive-url=file://"+t.TempDir())
	s.Said(0, "archive.*backup")
	first := s.Put("first")
	s.Put("last")
	s.Lose(0)
	s.Start(0)
	s.Wait(`earlier data in the archive.*--restore-from`, 0)
	s.Restore("a", "archive")
	s.Has("last")
	s.Said(0, "archive timeline begun timeline=2")

	s.Restore("b", "archive", fmt.Sprint("--restore-to=", first))
	s.Has("first")
	s.Said(0, "archive timeline begun timeline=3")
	s.Restore("c", "members")
	s.Said(0, "archive timeline begun timeline=4")
	s.Lose(0)
	s.Order("b", "archive")
	s.Start(0)
	s.Wait(`this restore was done before`, 0)
}
