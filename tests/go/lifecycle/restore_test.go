// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/must"
	"datum.dev/tests/s3"
)

func TestARestoreActsOnceAndCanBeUndone(t *testing.T) {
	s := startSet(t, 3, auto)
	s.put("saved")
	s.has("saved")
	s.ctl("snapshot", "save", "saved.db")
	s.put("before")
	s.restore("a", "saved.db")
	s.has("saved")
	used := s.put("after a")
	s.restore("b", "saved.db")
	if revision := s.put("after b"); revision <= used {
		t.Fatalf("revision %d follows %d", revision, used)
	}

	// A rollback of the flags, with a lost directory.
	s.lose(2)
	s.order("a", "saved.db")
	s.start(2)
	s.whole()
	s.restore("a", "saved.db")
	s.has("after b")

	s.restore("undo", "p1.datum/set-aside-before-a")
	s.has("before")
}

func TestABadSourceStopsNoHealthyCluster(t *testing.T) {
	s := startSet(t, 3, auto)
	must.Succeed(t, os.WriteFile(filepath.Join(s.home, "bad.db"), []byte("no backup"), 0o600))
	for _, source := range []string{"missing.db", "bad.db"} {
		s.order("a", source)
		s.restart(2)
		s.wait("waiting to restore.*"+source, 2)
		if s.passes(2, "/readyz?rollout=true") {
			t.Fatal("the rollout goes on with", source)
		}
	}
	s.write(0, "still serves")
}

func TestARolloutGoesOnIfAMemberThatStillServesHasTheSource(t *testing.T) {
	s := startSet(t, 3, auto)
	s.write(0, "saved")
	s.ctl("snapshot", "save", "saved.db")
	s.run("mkdir", "backups")
	s.run("mv", "saved.db", "backups/p0-20260301T120000Z-0123456789abcdef-1.db")
	s.put("later")
	s.restore("a", "backups", backups)
	s.has("saved")
}

func TestABadSourceChangesNothing(t *testing.T) {
	s := startSet(t, 3, auto)
	s.put("kept")
	s.order("a", "missing.db")
	s.restart(0, 1, 2)
	s.wait("a member that has the source.*No such file", 0, 1, 2)
	must.Succeed(t, os.WriteFile(filepath.Join(s.home, "bad.db"), []byte("no backup"), 0o600))
	s.order("a", "bad.db")
	s.roll()
	s.wait("bad.db has no SHA-256", 0, 1, 2)
	s.flags = nil
	s.roll()
	s.whole()
	s.has("kept")
	if left := append(s.files("*/set-aside-*"), s.files("*/restoring")...); len(left) > 0 {
		t.Fatal(left)
	}
}

func TestAFencedSiteDoesNotTakeTheArchiveBackByARestore(t *testing.T) {
	s := startSet(t, 1, "--archive-url=file://"+t.TempDir())
	s.said(0, "archive backup written")
	s.stop(0)
	must.Succeed(t, s.pods[1].Launch("--restore-id=elsewhere", "--restore-from=archive"))
	s.said(1, "archive timeline begun")
	s.run(os.Getenv("DATUMCTL"), "archive", "claim", "--endpoints="+s.pods[1].Endpoint(), "--command-timeout=1m")
	s.stop(1)
	s.restore("a", "members")
	s.said(0, "belongs to another cluster")
}

// The two old directories are a quorum of the old cluster.
func TestDirectoriesFromBeforeARestoreJoinOnlyIfTheyAreTold(t *testing.T) {
	s := startSet(t, 3, auto)
	s.stop(0, 1, 2)
	s.size = 1
	s.restore("a", "members")
	s.put("new")
	s.size, s.flags = 3, nil
	s.start(1, 2)
	s.wait(yields, 1, 2)
	s.order("a", "members")
	s.restart(1, 2)
	s.whole()
	s.has("new")
}

func TestAnAbsentVoterFollowsTheRestoreOfItsQuorum(t *testing.T) {
	s := startSet(t, 3, auto)
	s.stop(2)
	s.size = 2
	s.restore("a", "members")
	s.put("new")
	s.size, s.flags = 3, nil
	s.start(2)
	s.whole()
	s.has("new")
}

func TestAnEncryptedBackupIsRestoredFromABucket(t *testing.T) {
	s := startSet(t, 1)
	server := must.Return[*s3.Server](t)(s3.Start())
	defer server.Close()
	s.put("saved")
	s.run("age-keygen", "-o", "key")
	s.run("age-keygen", "-y", "-o", "public", "key")
	s.ctl("snapshot", "save", "saved.db.age", "--recipients-file=public")
	content := must.Return[[]byte](t)(os.ReadFile(filepath.Join(s.home, "saved.db.age")))
	const name = "copies/My_2026-03-01T12:00:00Z"
	must.Return[string](t)(server.Do(t.Context(), "PUT", "/"+strings.ReplaceAll(name, ":", "%3A"), string(content)))
	s.lose(0)
	s.restore("a", server.URL(name), "--restore-identity-file=key")
	s.has("saved")
}
