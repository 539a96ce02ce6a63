// SPDX-License-Identifier: Apache-2.0

// Package settings runs servers with settings and surroundings that only a real process shows.
package settings

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func connect(t *testing.T, endpoint string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint},
		MaxCallSendMsgSize: 1 << 30, Logger: zap.NewNop()})
	must.Succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// lone returns the flags of a cluster of one member, and the address for clients.
func lone(t *testing.T, dataDir string) ([]string, string) {
	ports, err := launcher.FreePorts(2)
	must.Succeed(t, err)
	address := fmt.Sprintf("127.0.0.1:%d", ports[0])
	peer := fmt.Sprintf("http://127.0.0.1:%d", ports[1])
	return []string{"--data-dir=" + dataDir, "--listen-client-urls=http://" + address,
		"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer}, address
}

func serve(t *testing.T, member *launcher.Member) {
	must.Succeed(t, member.Launch())
	must.Succeed(t, member.WaitReady(must.Patience))
}

func program(t *testing.T, flags ...string) *launcher.Member {
	return launcher.ProgramForTest(t, "a", launcher.ServerBinary(), flags...)
}

func TestAPutOf100MiBReachesAllMembersAndSurvivesARestart(t *testing.T) {
	const limit = 100 << 20
	// The long election timeout is for busy machines.
	cluster := launcher.ForTest(t, 3, fmt.Sprint("--max-request-bytes=", limit),
		"--election-timeout=5000")
	ctx := must.Context(t)
	follower, err := cluster.Follower(ctx)
	must.Succeed(t, err)
	value := strings.Repeat("v", limit-1024)
	client := connect(t, follower.Endpoint())
	events := client.Watch(ctx, "large", clientv3.WithRev(1))
	_, err = client.Put(ctx, "large", value)
	must.Succeed(t, err)
	if event := <-events; len(event.Events) != 1 || string(event.Events[0].Kv.Value) != value {
		t.Errorf("the watcher did not get the value: %v", event.Err())
	}
	must.Succeed(t, follower.Kill9())
	must.Succeed(t, follower.Restart())
	for _, member := range cluster.Members {
		got, err := connect(t, member.Endpoint()).Get(ctx, "large", clientv3.WithCountOnly())
		must.Succeed(t, err)
		if got.Count != 1 {
			t.Errorf("%s does not have the key", member.Name)
		}
	}
}

func TestZerosServeClientsAndSecretsAreNotShown(t *testing.T) {
	flags, address := lone(t, "missing/parents/data")
	member := program(t, append(flags, "--grpc-keepalive-interval=0", "--grpc-keepalive-timeout=0",
		"--watch-progress-notify-interval=0", "--max-concurrent-streams=0", "--peer-auto-tls",
		"--audit-log=audit", "--audit-log-methods=KV/Putt",
		"--discovery-password", "hunter2", "--initial-advertise-peer-urls=http://127.0.0.2:1")...)
	serve(t, member)
	_, err := connect(t, address).Put(must.Context(t), "a", "b")
	must.Succeed(t, err)
	response, err := http.Get("http://" + address + "/debug/vars")
	must.Succeed(t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	must.Succeed(t, err)
	if !strings.Contains(string(page), `"--discovery-password","***"`) {
		t.Errorf("/debug/vars is %s", page)
	}
	must.Succeed(t, member.Stop())
	log := member.Log()
	if strings.Contains(log, "hunter2") || !strings.Contains(log, "--discovery-endpoints is missing") ||
		!strings.Contains(log, "listens only on loopback") || !strings.Contains(log, "matches no method") {
		t.Errorf("the log is:\n%s", log)
	}
}

func TestAServerRunsWithHugeValues(t *testing.T) {
	flags, address := lone(t, "data")
	for name := range strings.FieldsSeq(`quota-backend-bytes max-request-bytes max-txn-ops
			max-concurrent-streams max-watchers watch-stream-bytes watch-memory-bytes answer-memory-bytes
			log-reserve-bytes snapshot-catchup-entries scrub-rate-bytes min-free-bytes block-cache-bytes
			write-buffer-bytes rpc-memory-bytes memory-bytes client-threads read-threads rocksdb-threads auth-token-ttl`) {
		flags = append(flags, "--"+name+"=18446744073709551615")
	}
	for name := range strings.FieldsSeq(`grpc-keepalive-min-time grpc-keepalive-interval
			grpc-keepalive-timeout watch-progress-notify-interval unread-timeout scrub-pause`) {
		flags = append(flags, "--"+name+"=2562047h")
	}
	serve(t, program(t, append(flags, "--election-timeout=400")...))
	_, err := connect(t, address).Put(must.Context(t), "a", "b")
	must.Succeed(t, err)
}

func TestAMemberJoinsUnderAnotherNameOfItsAddress(t *testing.T) {
	cluster := launcher.ForTest(t, 1)
	joiner, err := cluster.Extend(launcher.Place{})
	must.Succeed(t, err)
	_, err = connect(t, cluster.Member(0).Endpoint()).MemberAdd(must.Context(t),
		[]string{strings.Replace(joiner.PeerURL, "127.0.0.1", "localhost", 1)})
	must.Succeed(t, err)
	must.Succeed(t, joiner.Launch("--initial-advertise-peer-urls="+joiner.PeerURL+"/"))
	must.Succeed(t, joiner.WaitReady(must.Patience))
}

func TestAMemberThatWaitsForItsNameEndsAtASignal(t *testing.T) {
	flags, _ := lone(t, "data")
	// A label of more than 63 characters is refused without a query.
	member := program(t, append(flags, "--name=a", "--initial-cluster=a=http://"+strings.Repeat("x", 64)+":1",
		"--initial-advertise-peer-urls=http://127.0.0.1:1")...)
	must.Succeed(t, member.Launch())
	member.AwaitLog(t, "waiting for a name")
	must.Succeed(t, member.Stop())
	if log := member.Log(); !strings.Contains(log, "ended before the first start") {
		t.Errorf("the log is:\n%s", log)
	}
}

func TestParentsOfTheDataDirectoryNeedNotBeReadable(t *testing.T) {
	for name, parentMode := range map[string]os.FileMode{"existing": 0o100, "new": 0o300} {
		t.Run(name, func(t *testing.T) {
			parent := t.TempDir()
			must.Succeed(t, os.Mkdir(filepath.Join(parent, "existing"), 0o700))
			must.Succeed(t, os.Chmod(parent, parentMode))
			t.Cleanup(func() { _ = os.Chmod(parent, 0o700) })
			flags, address := lone(t, filepath.Join(parent, name))
			member := program(t, flags...)
			// The working directory is the parent too. Root must lose its right to read everything.
			member.Place.Prefix = []string{"env", "--chdir=" + parent}
			if os.Geteuid() == 0 {
				member.Place.Prefix = append(member.Place.Prefix, "setpriv", "--bounding-set=-all")
			}
			serve(t, member)
			_, err := connect(t, address).Put(must.Context(t), "a", "b")
			must.Succeed(t, err)
		})
	}
}

func TestAFullStderrStopsNeitherClientsNorTheEnd(t *testing.T) {
	unread, stderr, err := os.Pipe()
	must.Succeed(t, err)
	defer unread.Close()
	defer stderr.Close()
	// Fills the pipe. The write ends when it would block.
	connection, err := stderr.SyscallConn()
	must.Succeed(t, err)
	must.Succeed(t, connection.Control(func(descriptor uintptr) {
		_, err = syscall.Write(int(descriptor), make([]byte, 1<<21))
	}))
	must.Succeed(t, err)
	flags, address := lone(t, t.TempDir())
	ctx := must.Context(t)
	run := func() *exec.Cmd {
		server := exec.CommandContext(ctx, launcher.ServerBinary(), flags...)
		server.Stderr = stderr
		must.Succeed(t, syscall.SetNonblock(int(stderr.Fd()), false))
		must.Succeed(t, server.Start())
		t.Cleanup(func() { _ = server.Process.Kill(); _ = server.Wait() })
		return server
	}
	run()
	client := connect(t, address)
	_, err = client.Put(ctx, "a", "b")
	must.Succeed(t, err)

	raw, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.Succeed(t, err)
	defer raw.Close()
	// The first field is the user's name. Protobuf logs that it is not UTF-8.
	err = raw.Invoke(ctx, "/etcdserverpb.Auth/Authenticate", wrapperspb.Bytes([]byte{0xff}),
		&wrapperspb.BytesValue{})
	if code := status.Code(err); code == codes.OK || code == codes.DeadlineExceeded {
		t.Fatalf("the login ended with %v", err)
	}
	_, err = client.Put(ctx, "a", "c")
	must.Succeed(t, err)

	// The directory is in use, and the second server cannot say so.
	second := run()
	if _ = second.Wait(); second.ProcessState.ExitCode() != 1 {
		t.Errorf("the second server ended with %v", second.ProcessState)
	}
}
