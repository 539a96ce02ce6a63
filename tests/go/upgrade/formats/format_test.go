// SPDX-License-Identifier: Apache-2.0

// Package formats tests the formats of clusters and of data directories.
package formats

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

func TestTheVersionNamesTheCommitAndTheFormats(t *testing.T) {
	t.Parallel()
	output, err := exec.Command(launcher.ServerBinary(), "--version").Output()
	must.Succeed(t, err)
	wanted := `^etcd Version: 3\.7\.4\nDatum Version: \d+\.\d+\.\d+\n` +
		`Git SHA: ([0-9a-f]{12}(-modified)?|unknown)\nFormats: 0 to 8\n$`
	if !regexp.MustCompile(wanted).Match(output) {
		t.Errorf("--version prints\n%s", output)
	}
}

func TestANewClusterGetsTheNewestFormat(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 3)
	for _, member := range cluster.Members {
		member.AwaitLog(t, "cluster format in use format=8")
		for _, name := range []string{"format-8", "lock/lock"} {
			_, err := os.Stat(filepath.Join(member.DataDir(), name))
			must.Succeed(t, err)
		}
	}
	first := cluster.Member(0)
	// The lock was moved while the member held it.
	second, _ := exec.Command(launcher.ServerBinary(), "--name="+first.Name,
		"--data-dir="+first.DataDir(), "--listen-client-urls="+first.ClientURL,
		"--advertise-client-urls="+first.ClientURL).CombinedOutput()
	if !strings.Contains(string(second), "in use by a running member") {
		t.Errorf("a second server on the directory said\n%s", second)
	}
	must.Succeed(t, cluster.Member(2).Stop())
	ctl := first.Datumctl()
	must.Happen(t, "the status shows the stopped member", func() bool {
		return strings.Contains(ctl.Output(t, "cluster", "status"), "n3, not connected")
	})
	if said := ctl.Output(t, "cluster", "upgrade"); said != "Cluster format is already 8\n" {
		t.Errorf("cluster upgrade said %q", said)
	}
}

func TestAMemberThatGetsASnapshotStatesItsFormat(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 3, "--log-reserve-bytes=1", "--snapshot-catchup-entries=1")
	client, wiped := cluster.Member(0).ClientFor(t), cluster.Member(2)
	wiped.AwaitLog(t, "cluster format in use format=8")
	must.Succeed(t, wiped.Stop())
	must.Succeed(t, wiped.Wipe())
	// The first segment of the log has the entry that raised the format.
	value := strings.Repeat("v", 1<<20)
	for range 70 {
		_, err := client.Put(must.Context(t), "key", value)
		must.Succeed(t, err)
	}
	for _, member := range cluster.Members[:2] {
		must.Succeed(t, member.Stop())
	}
	for _, member := range cluster.Members[:2] {
		must.Succeed(t, member.Launch())
	}
	for _, member := range cluster.Members[:2] {
		must.Happen(t, "the first segment is deleted", func() bool {
			_, err := os.Stat(filepath.Join(member.DataDir(), "log/0000000000000001.log"))
			return os.IsNotExist(err)
		})
	}
	must.Succeed(t, wiped.Restart())
	wiped.AwaitLog(t, "snapshot received")
	_, err := os.Stat(filepath.Join(wiped.DataDir(), "format-8"))
	must.Succeed(t, err)
}

// The founders stop before the third member comes, so the format stays 1.
func stoppedInFormat1(t *testing.T) *launcher.Cluster {
	cluster := launcher.WipedForTest(t, 3)
	must.Succeed(t, cluster.Member(1).Launch())
	must.Succeed(t, cluster.Member(0).Restart())
	for _, member := range cluster.Members[:2] {
		must.Succeed(t, member.Stop())
	}
	return cluster
}

func waitForConnections(t *testing.T, member *launcher.Member) {
	must.Happen(t, "all members are connected", func() bool {
		return !strings.Contains(member.Datumctl().Output(t, "cluster", "status"), "not connected")
	})
}

func TestAnUnfinishedRaiseIsShownAndCanBeFinished(t *testing.T) {
	t.Parallel()
	cluster := stoppedInFormat1(t)
	first := cluster.Member(0)
	must.Succeed(t, os.WriteFile(filepath.Join(first.DataDir(), "format-8"), nil, 0o600))
	must.Succeed(t, cluster.RestartAll())
	ctl := first.Datumctl()
	waitForConnections(t, first)
	wanted := "Cluster format: 1\nA raise of the format is unfinished"
	if said := ctl.Output(t, "cluster", "status"); !strings.HasPrefix(said, wanted) {
		t.Errorf("before the raise, the status is\n%s", said)
	}
	ctl.Output(t, "cluster", "upgrade")
	if said := ctl.Output(t, "cluster", "status"); strings.Contains(said, "unfinished") {
		t.Errorf("after the raise, the status is\n%s", said)
	}
}

func TestAServerLeavesANewerDirectoryAsItIs(t *testing.T) {
	t.Parallel()
	member := launcher.ForTest(t, 1).Member(0)
	member.Put(t, "key", "value")
	must.Succeed(t, member.Kill9())
	setLogVersion := func(version byte) error {
		path := filepath.Join(member.DataDir(), "log/0000000000000001.log")
		segment, err := os.OpenFile(path, os.O_WRONLY, 0)
		must.Succeed(t, err)
		defer segment.Close()
		_, err = segment.WriteAt([]byte{version}, 8)
		return err
	}
	expectRefusal := func(found string) {
		before, err := release.HashFiles(member)
		must.Succeed(t, err)
		must.Succeed(t, member.Launch())
		must.Succeed(t, member.WaitEnd(must.Patience))
		if log := member.LogOfThisProcess(); !strings.Contains(log, found+". A newer Datum wrote") {
			t.Errorf("the log lacks %q:\n%s", found, log)
		}
		after, err := release.HashFiles(member)
		must.Succeed(t, err)
		if !maps.Equal(before, after) {
			t.Errorf("files were changed, although the directory %s", found)
		}
	}
	must.Succeed(t, setLogVersion(3))
	expectRefusal("has a later version of the log's format")
	must.Succeed(t, setLogVersion(2))
	stated := filepath.Join(member.DataDir(), "format-9")
	must.Succeed(t, os.WriteFile(stated, nil, 0o600))
	expectRefusal("has format 9")
	must.Succeed(t, os.Remove(stated))

	must.Succeed(t, member.Restart())
	got, err := member.ClientFor(t).Get(must.Context(t), "key")
	must.Succeed(t, err)
	if got.Count != 1 {
		t.Errorf("the key is lost: %v", got)
	}
}
