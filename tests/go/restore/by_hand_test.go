// SPDX-License-Identifier: Apache-2.0

package restore

import (
	"context"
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
	member.Put(t, "key", value)
	path := filepath.Join(t.TempDir(), "backup")
	member.Datumctl().Output(t, "snapshot", "save", path)
	must.Succeed(t, member.Stop())
	return path
}

func restore(t *testing.T, cluster *launcher.Cluster, member *launcher.Member, backup string) {
	launcher.Datumctl{}.Output(t, "snapshot", "restore", backup, "--name="+member.Name,
		"--data-dir="+member.DataDir(), "--initial-advertise-peer-urls="+member.PeerURL,
		"--initial-cluster="+cluster.InitialCluster(), "--initial-cluster-token="+cluster.Token())
}

func expectNoAnswers(t *testing.T, member *launcher.Member) {
	t.Helper()
	member.AwaitLog(t, "began with other data")
	client := member.ClientFor(t)
	// The member leaves the calls unanswered.
	briefly := func() context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		t.Cleanup(cancel)
		return ctx
	}
	for _, options := range [][]clientv3.OpOption{nil, {clientv3.WithSerializable()}} {
		if got, err := client.Get(briefly(), "key", options...); err == nil {
			t.Errorf("%s answered %v", member.Name, got)
		}
	}
	if backup, err := client.SnapshotWithVersion(briefly()); err == nil {
		t.Errorf("%s sent a backup of version %s", member.Name, backup.Version)
	}
	for response := range client.Watch(briefly(), "key", clientv3.WithRev(1)) {
		if len(response.Events) > 0 {
			t.Errorf("%s sent %v", member.Name, response.Events)
		}
	}
}

func TestAMemberFromAnotherBackupServesNothing(t *testing.T) {
	t.Parallel()
	right, wrong := backupWith(t, "right"), backupWith(t, "wrong")
	cluster := launcher.WipedForTest(t, 3)
	for i, backup := range []string{right, right, wrong} {
		restore(t, cluster, cluster.Member(i), backup)
		must.Succeed(t, cluster.Member(i).Launch())
	}
	odd := cluster.Member(2)
	cluster.Member(0).Put(t, "other", "")
	expectNoAnswers(t, odd)

	// The others still know their first state after a restart.
	for _, member := range cluster.Members {
		must.Succeed(t, member.Stop())
	}
	for _, member := range cluster.Members {
		must.Succeed(t, member.Launch())
	}
	cluster.Member(0).Put(t, "other", "")
	expectNoAnswers(t, odd)

	must.Succeed(t, odd.Stop())
	must.Succeed(t, odd.Wipe())
	restore(t, cluster, odd, right)
	must.Succeed(t, odd.Restart())
	got, err := odd.ClientFor(t).Get(must.Context(t), "key")
	must.Succeed(t, err)
	if got.Count != 1 || string(got.Kvs[0].Value) != "right" {
		t.Errorf("got %v", got)
	}
}

func TestARestoredMemberDoesNotJoinEmptyMembers(t *testing.T) {
	t.Parallel()
	backup := backupWith(t, "value")
	cluster := launcher.WipedForTest(t, 3)
	restored := cluster.Member(0)
	restore(t, cluster, restored, backup)
	must.Succeed(t, cluster.Member(1).Launch())
	must.Succeed(t, cluster.Member(2).Restart())
	must.Succeed(t, restored.Launch())
	expectNoAnswers(t, restored)
}

func TestARestoredClusterGetsTheNewestFormat(t *testing.T) {
	t.Parallel()
	backup := backupWith(t, "value")
	cluster := launcher.WipedForTest(t, 3)
	for _, member := range cluster.Members {
		restore(t, cluster, member, backup)
	}
	must.Succeed(t, cluster.RestartAll())
	for _, member := range cluster.Members {
		member.AwaitLog(t, "cluster format in use format=8")
		if strings.Contains(member.LogOfThisProcess(), "flag ignored") {
			t.Errorf("%s warns without a reason", member.Name)
		}
	}
}

func TestAMemberThatWasRestoredAloneWarns(t *testing.T) {
	t.Parallel()
	member := launcher.WipedForTest(t, 3).Member(0)
	launcher.Datumctl{}.Output(t, "snapshot", "restore", backupWith(t, "value"), "--name="+member.Name,
		"--data-dir="+member.DataDir(), "--initial-advertise-peer-urls="+member.PeerURL)
	must.Succeed(t, member.Restart())
	member.AwaitLog(t, `flag=--initial-cluster not_members="n2,n3" members="n1"`)
}
