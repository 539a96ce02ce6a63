// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// backupWith returns a backup with one key. All such backups have the same revision and size.
func backupWith(t *testing.T, value string) string {
	member := launcher.ForTest(t, 1).Member(0)
	put(t, member, "key", value)
	path := filepath.Join(t.TempDir(), "backup")
	datumctl(t, "--endpoints="+member.Endpoint(), "snapshot", "save", path)
	must.Succeed(t, member.Stop())
	return path
}

// wipedCluster returns three members that do not run and have no directories.
func wipedCluster(t *testing.T) *launcher.Cluster {
	cluster := launcher.ForTest(t, 3)
	for _, member := range cluster.Members {
		must.Succeed(t, member.Kill9())
		must.Succeed(t, member.Wipe())
	}
	return cluster
}

func restore(t *testing.T, cluster *launcher.Cluster, member *launcher.Member, backup string) {
	datumctl(t, "snapshot", "restore", backup, "--name="+member.Name,
		"--data-dir="+member.DataDir(), "--initial-advertise-peer-urls="+member.PeerURL,
		"--initial-cluster="+cluster.InitialCluster(), "--initial-cluster-token="+cluster.Token())
}

func expectNoAnswers(t *testing.T, member *launcher.Member) {
	t.Helper()
	waitForLine(t, member, "began with other data")
	client := clientOf(t, member)
	for _, options := range [][]clientv3.OpOption{nil, {clientv3.WithSerializable()}} {
		if got, err := client.Get(within(t, time.Second), "key", options...); err == nil {
			t.Errorf("%s answered %v", member.Name, got)
		}
	}
	if backup, err := client.SnapshotWithVersion(within(t, time.Second)); err == nil {
		t.Errorf("%s sent a backup of version %s", member.Name, backup.Version)
	}
	for response := range client.Watch(within(t, time.Second), "key", clientv3.WithRev(1)) {
		if len(response.Events) > 0 {
			t.Errorf("%s sent %v", member.Name, response.Events)
		}
	}
}

func TestAMemberFromAnotherBackupServesNothing(t *testing.T) {
	right, wrong := backupWith(t, "right"), backupWith(t, "wrong")
	cluster := wipedCluster(t)
	for i, backup := range []string{right, right, wrong} {
		restore(t, cluster, cluster.Member(i), backup)
		must.Succeed(t, cluster.Member(i).Launch())
	}
	odd := cluster.Member(2)
	put(t, cluster.Member(0), "other", "")
	expectNoAnswers(t, odd)

	// The others still know their first state after a restart.
	for _, member := range cluster.Members {
		must.Succeed(t, member.Stop())
	}
	for _, member := range cluster.Members {
		must.Succeed(t, member.Launch())
	}
	put(t, cluster.Member(0), "other", "")
	expectNoAnswers(t, odd)

	must.Succeed(t, odd.Stop())
	must.Succeed(t, odd.Wipe())
	restore(t, cluster, odd, right)
	must.Succeed(t, odd.Restart())
	got, err := clientOf(t, odd).Get(within(t, 30*time.Second), "key")
	must.Succeed(t, err)
	if got.Count != 1 || string(got.Kvs[0].Value) != "right" {
		t.Errorf("got %v", got)
	}
}

func TestARestoredMemberDoesNotJoinEmptyMembers(t *testing.T) {
	backup := backupWith(t, "value")
	cluster := wipedCluster(t)
	restored := cluster.Member(0)
	restore(t, cluster, restored, backup)
	must.Succeed(t, cluster.Member(1).Launch())
	must.Succeed(t, cluster.Member(2).Restart())
	must.Succeed(t, restored.Launch())
	expectNoAnswers(t, restored)
}

func TestARestoredClusterGetsTheNewestFormat(t *testing.T) {
	backup := backupWith(t, "value")
	cluster := wipedCluster(t)
	for _, member := range cluster.Members {
		restore(t, cluster, member, backup)
	}
	must.Succeed(t, cluster.RestartAll())
	for _, member := range cluster.Members {
		waitForLine(t, member, "cluster format in use format=7")
		if strings.Contains(member.LogOfThisProcess(), "flag ignored") {
			t.Errorf("%s warns without a reason", member.Name)
		}
	}
}

func TestAMemberThatWasRestoredAloneWarns(t *testing.T) {
	member := wipedCluster(t).Member(0)
	datumctl(t, "snapshot", "restore", backupWith(t, "value"), "--name="+member.Name,
		"--data-dir="+member.DataDir(), "--initial-advertise-peer-urls="+member.PeerURL)
	must.Succeed(t, member.Restart())
	waitForLine(t, member, `flag=--initial-cluster not_members="n2,n3" members="n1"`)
}
