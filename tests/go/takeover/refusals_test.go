// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// edit changes the one file in member/ that matches the pattern, until the result is called.
func edit(t *testing.T, member *launcher.Member, pattern string, change func([]byte) []byte) (undo func()) {
	paths, err := filepath.Glob(filepath.Join(member.DataDir(), "member", pattern))
	must.Succeed(t, err)
	requireEqual(t, "files like "+pattern, len(paths), 1)
	content, err := os.ReadFile(paths[0])
	must.Succeed(t, err)
	must.Succeed(t, os.WriteFile(paths[0], change(bytes.Clone(content)), 0o600))
	return func() { must.Succeed(t, os.WriteFile(paths[0], content, 0o600)) }
}

func TestARefusalHasAReasonAndChangesNothing(t *testing.T) {
	t.Parallel()
	cluster := startEtcd(t, 1)
	member := cluster.Member(0)
	put(t, member, "a value in the middle of the log")
	put(t, member, "etcd")
	must.Happen(t, "etcd stores its version, some seconds after its start", func() bool {
		database, _ := os.ReadFile(filepath.Join(member.DataDir(), "member/snap/db"))
		return regexp.MustCompile(`storageVersion3|clusterVersion3\.[45]`).Match(database)
	})

	beside := launcher.Program(member.Name, datum(), t.TempDir(), []string{"--data-dir=" + member.DataDir()}, nil)
	requireRefusal(t, beside, "etcd is still running")
	must.Succeed(t, member.Stop())
	member.UseBinary(datum())

	requireRefusal(t, member, "datumctl snapshot restore", "--takeover=off")
	requireRefusal(t, member, "has no log of etcd", "--wal-dir="+t.TempDir())
	undo := edit(t, member, "wal/*.wal", func(log []byte) []byte {
		return bytes.Replace(log, []byte("the middle"), []byte("the muddle"), 1)
	})
	requireRefusal(t, member, "etcd's log is damaged")
	undo()
	undo = edit(t, member, "snap/db", func(database []byte) []byte {
		return regexp.MustCompile(`Version3\.\d`).ReplaceAll(database, []byte("Version3.9"))
	})
	requireRefusal(t, member, `unknown version: the data is that of etcd "3.9.0"`)
	undo()
	undo = edit(t, member, "snap/db", func(database []byte) []byte { return database[:5000] })
	requireRefusal(t, member, "is damaged")
	undo()

	shell(t, member, `cp -r "$DATA/member/wal" "$DATA.wal"`)
	requireRefusal(t, member, "there are two logs", "--wal-dir="+member.DataDir()+".wal")
	shell(t, member, `rm -r "$DATA/member/wal"`)
	must.Succeed(t, member.Launch("--wal-dir="+member.DataDir()+".wal"))
	requireValue(t, "etcd", member)
}

func TestAMinorityAndAnotherClusterWait(t *testing.T) {
	t.Parallel()
	cluster, other := startEtcd(t, 3), startEtcd(t, 3)
	kill(t, datum(), append(other.Members, cluster.Members...)...)
	alone, stranger := cluster.Member(0), cluster.Member(1)
	shell(t, stranger, `mv "$DATA" "$DATA.own"; mv "$1" "$DATA"`, other.Member(1).DataDir())
	before := filesOfEtcd(t, alone)

	ports, err := launcher.FreePorts(1)
	must.Succeed(t, err)
	probes := fmt.Sprintf("http://127.0.0.1:%d", ports[0])
	socket := fmt.Sprintf("@datum-takeover-%d", ports[0])
	systemd, err := net.ListenPacket("unixgram", socket)
	must.Succeed(t, err)
	defer systemd.Close()
	alone.Place.Environment = []string{"NOTIFY_SOCKET=" + socket}
	must.Succeed(t, alone.Launch("--listen-metrics-urls="+probes))
	must.Succeed(t, stranger.Launch())
	alone.AwaitLog(t, "only a minority of the voters is here")
	alone.AwaitLog(t, "of another cluster")
	for path, status := range map[string]int{"/livez": 200, "/readyz": 503} {
		response, err := http.Get(probes + path)
		must.Succeed(t, err)
		response.Body.Close()
		requireEqual(t, path, response.StatusCode, status)
	}
	message := make([]byte, 100)
	must.Succeed(t, systemd.SetDeadline(time.Now().Add(must.Patience)))
	n, _, err := systemd.ReadFrom(message)
	must.Succeed(t, err)
	if !strings.HasPrefix(string(message[:n]), "EXTEND_TIMEOUT_USEC=") {
		t.Errorf("systemd got %q", message[:n])
	}

	// Two members without data are a majority, but must not form an empty cluster.
	kill(t, datum(), stranger)
	wiped := cluster.Member(2)
	shell(t, wiped, `mv "$DATA" "$DATA.own"`)
	must.Succeed(t, wiped.Launch())
	wiped.AwaitLog(t, "takes over from etcd")
	must.Succeed(t, stranger.Wipe())
	must.Succeed(t, stranger.Launch())
	stranger.AwaitLog(t, "takes over from etcd")
	kill(t, datum(), stranger)
	must.Succeed(t, alone.Stop())
	requireEqual(t, "member/", filesOfEtcd(t, alone), before)

	shell(t, stranger, `rm -r "$DATA"; mv "$DATA.own" "$DATA"`)
	must.Succeed(t, cluster.RestartAll())
	requireValue(t, "etcd", cluster.Members...)
}

func TestAMemberAloneNeedsForceAndTheOthersStayOut(t *testing.T) {
	t.Parallel()
	cluster := startEtcd(t, 3)
	forced := cluster.Member(0)
	id := requireValue(t, "etcd", forced).Header.ClusterId
	kill(t, datum(), cluster.Members...)
	must.Succeed(t, forced.Launch("--force-new-cluster"))
	requireEqual(t, "cluster id", requireValue(t, "etcd", forced).Header.ClusterId, id)
	requireRefusal(t, cluster.Member(1), "permanently removed")
}

func TestAForcedTakeoverRegistersItsNewAddress(t *testing.T) {
	t.Parallel()
	cluster := startEtcd(t, 3)
	forced := cluster.Member(0)
	requireValue(t, "etcd", forced)
	kill(t, datum(), cluster.Members...)
	moved := cluster.Member(1).PeerURL
	must.Succeed(t, forced.Launch("--force-new-cluster", "--listen-peer-urls="+moved, "--initial-advertise-peer-urls="+moved))
	requireValue(t, "etcd", forced)
	shell(t, forced, `"$1" --endpoints="$2" member list | grep -F "$3"`, stock(t, "etcdctl"), forced.Endpoint(), moved)
}

func TestMembersThatWereRestoredFromDifferentBackupsWait(t *testing.T) {
	t.Parallel()
	cluster := startEtcd(t, 3)
	first, odd := cluster.Member(0), cluster.Member(2)
	for _, value := range []string{"old", "new"} {
		put(t, first, value)
		requireValue(t, value, first)
		shell(t, first, `"$1" --endpoints="$2" snapshot save "$3"`, stock(t, "etcdctl"), first.Endpoint(),
			filepath.Join(cluster.Home(), value))
	}
	kill(t, datum(), cluster.Members...)
	restore := func(member *launcher.Member, backup string) {
		kill(t, datum(), member)
		must.Succeed(t, member.Wipe())
		shell(t, member, `"$1" snapshot restore --data-dir="$DATA" "${@:2}"`, stock(t, "etcdutl"),
			filepath.Join(cluster.Home(), backup), "--name="+member.Name,
			"--initial-cluster="+cluster.InitialCluster(), "--initial-advertise-peer-urls="+member.PeerURL)
		must.Succeed(t, member.Launch())
	}
	restore(first, "new")
	restore(odd, "old")
	first.AwaitLog(t, "began with other data")
	kill(t, datum(), odd)
	restore(cluster.Member(1), "new")
	requireValue(t, "new", first)
	restore(odd, "old")
	odd.AwaitLog(t, "began with other data")
	restore(odd, "new")
	requireValue(t, "new", odd)
}

func TestEtcdsDefaultDirectoryIsTakenOver(t *testing.T) {
	t.Parallel()
	member := startEtcd(t, 1).Member(0)
	kill(t, datum(), member)
	shell(t, member, `mv "$DATA" "${DATA%.datum}.etcd"`)
	must.Succeed(t, member.Launch("--data-dir="))
	requireValue(t, "etcd", member)
	put(t, member, "datum")
	kill(t, datum(), member)
	must.Succeed(t, member.Launch("--data-dir=", "--takeover=off"))
	requireValue(t, "datum", member)
}
