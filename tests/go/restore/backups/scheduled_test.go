// SPDX-License-Identifier: Apache-2.0

package backups

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const (
	lastSuccess = "datum_backup_last_success_seconds"
	failures    = "datum_backup_failures_total"
)

func (s *scene) metric(member *launcher.Member, name string) float64 {
	s.Helper()
	return must.Return[float64](s)(member.Metric(name))
}

// rises waits until the metric is higher than at the call.
func (s *scene) rises(member *launcher.Member, name string) {
	s.Helper()
	before := s.metric(member, name)
	must.Happen(s, name+" rises", func() bool { return s.metric(member, name) > before })
}

// backupsOf returns the complete files of the member, the oldest first.
func backupsOf(member *launcher.Member, directory string) []string {
	files, _ := filepath.Glob(filepath.Join(directory, member.Name+"-*.db"))
	return files
}

// failsAndKeeps checks that the member's backups fail for the cause, and change nothing.
func (s *scene) failsAndKeeps(member *launcher.Member, directory, cause string) {
	s.Helper()
	member.AwaitLog(s, cause)
	s.rises(member, failures)
	files, last := backupsOf(member, directory), s.metric(member, lastSuccess)
	s.rises(member, failures)
	if now := backupsOf(member, directory); len(now) == 0 || !slices.Equal(files, now) {
		s.Fatalf("the backups have changed from %v to %v", files, now)
	}
	if s.metric(member, lastSuccess) != last {
		s.Error("a failed backup counts as a good one")
	}
	// This must work on a read-only disk too.
	_, err := s.datumctl("snapshot", "status", files[0])
	must.Succeed(s, err)
}

func TestMembersShareADirectoryAndOnlyCurrentOnesWrite(t *testing.T) {
	t.Parallel()
	directory := filepath.Join(t.TempDir(), "backups")
	s := newScene(t, 2, "--backup-dir="+directory, "--backup-interval=1s", "--backup-keep=2")
	for _, member := range s.Members {
		member.AwaitLog(s, "-3.db")
	}
	must.Succeed(s, s.Member(1).Stop())
	s.failsAndKeeps(s.Member(0), directory, "no quorum confirms")
	must.Succeed(s, s.Member(0).Stop())
	for _, member := range s.Members {
		// A stop may come between the new backup and the deletion of the oldest one.
		files := backupsOf(member, directory)
		if len(files) < 2 || len(files) > 3 || strings.HasSuffix(files[0], "-1.db") {
			t.Fatalf("%s has the backups %v", member.Name, files)
		}
		facts, err := os.Stat(files[0])
		must.Succeed(s, err)
		if facts.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v", files[0], facts.Mode())
		}
	}
}

func TestTheScheduleSurvivesKillsAndTheBackupsSurviveAWipe(t *testing.T) {
	t.Parallel()
	s := newScene(t, 1)
	member, directory := s.Member(0), t.TempDir()
	hourly := []string{"--backup-dir=" + directory, "--backup-keep=1"}
	revision := s.put(member, "key", "1")
	must.Succeed(s, member.Restart(hourly...))
	member.AwaitLog(s, "backup written")
	first, last := backupsOf(member, directory), s.metric(member, lastSuccess)
	unfinished := strings.TrimSuffix(first[0], "1.db") + "2.db.part"
	must.Succeed(s, os.WriteFile(unfinished, []byte("left by a kill"), 0o600))

	must.Succeed(s, member.Restart(hourly...))
	must.Happen(s, "the metric continues", func() bool { return s.metric(member, lastSuccess) == last })
	s.put(member, "later", "1")
	must.Succeed(s, member.Stop())
	if all, _ := filepath.Glob(directory + "/*"); !slices.Equal(all, first) {
		t.Fatalf("after a restart the files are %v, and not %v", all, first)
	}

	// The empty member has the same name and ids. It forms only while it does not see the backups.
	must.Succeed(s, member.Wipe())
	must.Succeed(s, member.Restart())
	must.Succeed(s, member.Restart(hourly...))
	member.AwaitLog(s, "backup written")
	must.Succeed(s, member.Stop())
	s.restore(first[0])
	s.has(member, "key", revision)
}

func TestABadBackupDiskHarmsNeitherTheMemberNorOlderBackups(t *testing.T) {
	t.Parallel()
	must.BeRoot(t, "it mounts a disk")
	disk, err := fault.NewDisk("backups", 64)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { disk.Close() })
	directory := filepath.Join(disk.Path, "parent", "backups")
	s := newScene(t, 1, "--backup-dir="+directory, "--backup-interval=1s", "--backup-keep=1")
	member := s.Member(0)
	member.AwaitLog(s, "No such file or directory")
	must.Succeed(s, os.Mkdir(filepath.Dir(directory), 0o700))
	s.rises(member, lastSuccess)

	// A backup would fit, but not with the reserve for a member on this disk.
	must.Succeed(s, disk.Fill(4<<20))
	s.failsAndKeeps(member, directory, "is too full")
	must.Succeed(s, disk.Fill(0))
	s.failsAndKeeps(member, directory, "is too full: 0 MiB")
	s.put(member, "full", "1")
	must.Succeed(s, disk.Empty())

	// This fails while a backup is open.
	remount := func(mode string) bool {
		return exec.Command("mount", "-o", "remount,"+mode, disk.Path).Run() == nil
	}
	must.Happen(s, "the disk is read-only", func() bool { return remount("ro") })
	s.failsAndKeeps(member, directory, "Read-only file system")
	s.put(member, "read-only", "1")
	must.Happen(s, "the disk is writable", func() bool { return remount("rw") })
	s.rises(member, lastSuccess)

	s.endsWhileFrozen(disk, syscall.SIGTERM, 0)
	s.endsWhileFrozen(disk, syscall.SIGKILL, -1)
}

// endsWhileFrozen checks that the signal frees the data directory although a backup hangs.
func (s *scene) endsWhileFrozen(disk *fault.Disk, signal syscall.Signal, exitCode int) {
	member := s.Member(0)
	must.Succeed(s, disk.Freeze())
	defer disk.Thaw()
	must.Happen(s, "the backup hangs", func() bool { return hangs(member) })
	revision := s.put(member, "hanging", "1")
	must.Succeed(s, syscall.Kill(member.Pid(), signal))
	file := filepath.Join(s.TempDir(), "backup.db")
	must.Happen(s, "the data directory is free", func() bool {
		_, err := s.datumctl("snapshot", "save", "--data-dir="+member.DataDir(), file)
		return err == nil
	})
	must.Succeed(s, disk.Thaw())
	must.Succeed(s, member.WaitEnd(time.Minute))
	if member.ExitCode() != exitCode {
		s.Errorf("the member has ended with code %d", member.ExitCode())
	}
	must.Succeed(s, member.Restart())
	s.has(member, "hanging", revision)
	member.AwaitLog(s, "backup written")
}

// hangs returns true if the member's thread for the backup disk waits in the kernel.
func hangs(member *launcher.Member) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", member.Pid()))
	return slices.ContainsFunc(threads, func(thread string) bool {
		facts, _ := os.ReadFile(thread)
		return strings.Contains(string(facts), "(backup disk) D")
	})
}
