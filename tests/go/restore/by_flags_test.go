// SPDX-License-Identifier: Apache-2.0

// Package restore tests restores by the server's flags, and by datumctl.
package restore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/environment/s3"
	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

func TestARestoreActsOnceAndCanBeUndone(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Put("saved")
	s.Has("saved")
	s.Save("saved.db")
	s.Put("before")
	s.Restore("a", "saved.db")
	s.Has("saved")
	used := s.Put("after a")
	s.Restore("b", "saved.db")
	if revision := s.Put("after b"); revision <= used {
		t.Fatalf("revision %d follows %d", revision, used)
	}

	// A rollback of the flags, with a lost directory.
	s.Lose(2)
	s.Order("a", "saved.db")
	s.Start(2)
	s.Whole()
	s.Restore("a", "saved.db")
	s.Has("after b")

	s.Restore("undo", "p1.datum/set-aside-before-a")
	s.Has("before")
}

func TestABadSourceStopsNoHealthyCluster(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	must.Succeed(t, os.WriteFile(filepath.Join(s.Home, "bad.db"), []byte("no backup"), 0o600))
	for _, source := range []string{"missing.db", "bad.db"} {
		s.Order("a", source)
		s.Restart(2)
		s.Wait("waiting to restore.*"+source, 2)
		if s.Passes(2, "/readyz?rollout=true") {
			t.Fatal("the rollout goes on with", source)
		}
	}
	s.Write(0, "still serves")
}

func TestARolloutGoesOnIfAMemberThatStillServesHasTheSource(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Write(0, "saved")
	s.Save("saved.db")
	s.Run("mkdir", "backups")
	s.Run("mv", "saved.db", "backups/p0-20260301T120000Z-0123456789abcdef-1.db")
	s.Put("later")
	s.Restore("a", "backups", statefulset.Backups)
	s.Has("saved")
}

func TestABadSourceChangesNothing(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Put("kept")
	s.Order("a", "missing.db")
	s.Restart(0, 1, 2)
	s.Wait("no member has the source.*No such file", 0, 1, 2)
	must.Succeed(t, os.WriteFile(filepath.Join(s.Home, "bad.db"), []byte("no backup"), 0o600))
	s.Order("a", "bad.db")
	s.Roll()
	s.Wait("bad.db has no SHA-256", 0, 1, 2)
	s.Flags = nil
	s.Roll()
	s.Whole()
	s.Has("kept")
	if left := append(s.Files("*/set-aside-*"), s.Files("*/restoring")...); len(left) > 0 {
		t.Fatal(left)
	}
}

func TestAFencedSiteDoesNotTakeTheArchiveBackByARestore(t *testing.T) {
	s := statefulset.StartNew(t, 1, "--archive-url=file://"+t.TempDir())
	s.Said(0, "archive backup written")
	s.Stop(0)
	must.Succeed(t, s.Pods[1].Launch("--restore-id=elsewhere", "--restore-from=archive"))
	s.Said(1, "archive timeline begun")
	s.Pods[1].Datumctl().Output(t, "archive", "claim")
	s.Stop(1)
	s.Restore("a", "members")
	s.Said(0, "belongs to another cluster")
}

// The two old directories are a quorum of the old cluster.
func TestDirectoriesFromBeforeARestoreJoinOnlyIfTheyAreTold(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Stop(0, 1, 2)
	s.Size = 1
	s.Restore("a", "members")
	s.Put("new")
	s.Size, s.Flags = 3, nil
	s.Start(1, 2)
	s.Wait(statefulset.Yields, 1, 2)
	s.Order("a", "members")
	s.Restart(1, 2)
	s.Whole()
	s.Has("new")
}

func TestAnAbsentVoterFollowsTheRestoreOfItsQuorum(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Stop(2)
	s.Size = 2
	s.Restore("a", "members")
	s.Put("new")
	s.Size, s.Flags = 3, nil
	s.Start(2)
	s.Whole()
	s.Has("new")
}

func TestAnEncryptedBackupIsRestoredFromABucket(t *testing.T) {
	s := statefulset.StartNew(t, 1)
	server := must.Return[*s3.Server](t)(s3.Start())
	defer server.Close()
	s.Put("saved")
	s.Run("age-keygen", "-o", "key")
	s.Run("age-keygen", "-y", "-o", "public", "key")
	s.Save("saved.db.age", "--recipients-file=public")
	content := must.Return[[]byte](t)(os.ReadFile(filepath.Join(s.Home, "saved.db.age")))
	const name = "copies/My_2026-03-01T12:00:00Z"
	must.Return[string](t)(server.Do(t.Context(), "PUT", "/"+strings.ReplaceAll(name, ":", "%3A"), string(content)))
	s.Lose(0)
	s.Restore("a", server.URL(name), "--restore-identity-file=key")
	s.Has("saved")
}
