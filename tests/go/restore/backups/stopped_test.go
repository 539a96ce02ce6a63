// SPDX-License-Identifier: Apache-2.0

package backups

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

func TestAKilledMemberIsSavedWithItsLastWrites(t *testing.T) {
	t.Parallel()
	s := newScene(t, 1)
	member, home := s.Member(0), t.TempDir()
	file, directory := filepath.Join(home, "backup.db"), "--data-dir="+member.DataDir()
	flushed := s.put(member, "flushed", "1")
	must.Succeed(s, member.Stop())
	must.Succeed(s, member.Restart())
	logged := s.put(member, "only in the log", "1")
	s.refuses("in use by a running member", "snapshot", "save", directory, file)
	must.Succeed(s, member.Kill9())

	s.refuses("inside the data directory", "snapshot", "save", directory, member.DataDir()+"/log/x")
	s.refuses("not the data directory", "snapshot", "save", "--data-dir="+home, file)
	s.refuses("No such file", "snapshot", "save", "--data-dir="+home+"/missing", file)
	s.refuses("must not be empty", "snapshot", "save", "--data-dir", "", file)
	before, err := release.HashFiles(member)
	must.Succeed(s, err)
	// A user without a password would make other commands ask for it.
	_, err = s.datumctl("--user=root", "snapshot", "save", directory, file)
	must.Succeed(s, err)
	after, err := release.HashFiles(member)
	must.Succeed(s, err)
	if !maps.Equal(before, after) {
		t.Errorf("the directory has changed from %v to %v", before, after)
	}
	if left, _ := filepath.Glob(home + "/*"); len(left) != 1 {
		t.Errorf("the commands have left %v", left)
	}
	s.restore(file)
	s.has(member, "flushed", flushed)
	s.has(member, "only in the log", logged)
}

func TestADamagedLogIsSavedUpToTheDamage(t *testing.T) {
	t.Parallel()
	s := newScene(t, 1)
	member, file := s.Member(0), filepath.Join(t.TempDir(), "backup.db")
	good := s.put(member, "good", "1")
	s.put(member, "bad", "the damaged value")
	s.put(member, "later", "1")
	must.Succeed(s, member.Kill9())
	// A flush may have put the later writes into the state. Without it, only the log has them.
	must.Succeed(s, os.RemoveAll(filepath.Join(member.DataDir(), "state-1")))
	segment := filepath.Join(member.DataDir(), "log", "0000000000000001.log")
	content, err := os.ReadFile(segment)
	must.Succeed(s, err)
	content[bytes.Index(content, []byte("the damaged value"))] ^= 1
	must.Succeed(s, os.WriteFile(segment, content, 0o600))

	s.refuses("may lack the newest writes: the log is damaged",
		"snapshot", "save", "--data-dir="+member.DataDir(), file)
	s.restore(file)
	if revision := s.has(member, "good", good); revision != good {
		t.Errorf("the backup has revision %d, and the damage is after %d", revision, good)
	}
}
