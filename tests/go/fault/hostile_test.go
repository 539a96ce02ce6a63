// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// bytesCodec sends and receives bytes without encoding them.
type bytesCodec struct{}

func (bytesCodec) Marshal(v any) ([]byte, error)      { return *v.(*[]byte), nil }
func (bytesCodec) Unmarshal(data []byte, v any) error { *v.(*[]byte) = data; return nil }
func (bytesCodec) Name() string                       { return "proto" }

func dialPeer(t *testing.T, member *launcher.Member) *grpc.ClientConn {
	t.Helper()
	connection, err := grpc.NewClient(strings.TrimPrefix(member.PeerURL, "http://"),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(bytesCodec{}),
			grpc.MaxCallSendMsgSize(1<<31-1)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { connection.Close() })
	return connection
}

// peerStream sends `bodies` on a stream for Raft messages, and returns the error that ended the
// stream.
func peerStream(t *testing.T, member *launcher.Member, said metadata.MD, bodies [][]byte) error {
	ctx := metadata.NewOutgoingContext(must.Context(t), said)
	stream, err := dialPeer(t, member).NewStream(ctx,
		&grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/datum.Peer/Messages")
	if err != nil {
		return err
	}
	for i := range bodies {
		if stream.SendMsg(&bodies[i]) != nil {
			break // RecvMsg returns the reason
		}
	}
	if err := stream.CloseSend(); err != nil {
		return err
	}
	var answer []byte
	return stream.RecvMsg(&answer)
}

func frame(body []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(body))), body...)
}

// noise returns messages that are not valid: random bytes, random frames, random frames with a
// correct checksum, incomplete frames, and a frame with a length of 4 GiB.
func noise(random *rand.Rand) [][]byte {
	var bodies [][]byte
	for i := 0; i < 200; i++ {
		body := make([]byte, random.Intn(2000))
		random.Read(body)
		sum := crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))
		summed := append(binary.LittleEndian.AppendUint32(nil, sum), body...)
		bodies = append(bodies, frame(body), frame(summed), append(frame(summed), frame(nil)...))
	}
	return append(bodies, append([]byte{0xff, 0xff, 0xff, 0xff}, make([]byte, 100)...))
}

func residentMiB(t *testing.T, member *launcher.Member) int {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", member.Pid()))
	if err != nil {
		t.Fatalf("%s is gone: %v\n%s", member.Name, err, member.LogTail(20))
	}
	kibi := regexp.MustCompile(`VmRSS:\s+(\d+)`).FindSubmatch(text)
	n, _ := strconv.Atoi(string(kibi[1]))
	return n / 1024
}

// serves fails if the member is a new process, or does not accept a write and a read.
func (d *damaged) serves(member *launcher.Member, pid int) {
	d.t.Helper()
	client, err := launcher.Connect(member.Endpoint())
	must.Succeed(d.t, err)
	defer client.Close()
	must.Succeed(d.t, untilDone(within(d.t, 20*time.Second), func(ctx context.Context) error {
		if _, err := client.Put(ctx, "serves", "1"); err != nil {
			return err
		}
		_, err := client.Get(ctx, "serves")
		return err
	}))
	if member.Pid() != pid {
		d.t.Fatalf("%s has restarted:\n%s", member.Name, member.LogTail(20))
	}
}

// Invalid messages on the peer port are refused or end their stream. They have no other effect.
func TestInvalidMessagesOnThePeerPort(t *testing.T) {
	d := startDamaged(t)
	d.put(10)
	member, other := d.Member(0), d.Member(1)
	pid := member.Pid()
	var id, otherID, cluster uint64
	must.Succeed(d.t, d.ask(member, func(status *clientv3.StatusResponse) {
		id, cluster = status.Header.MemberId, status.Header.ClusterId
	}))
	must.Succeed(d.t, d.ask(other, func(status *clientv3.StatusResponse) { otherID = status.Header.MemberId }))
	hex := func(n uint64) string { return strconv.FormatUint(n, 16) }
	bodies := noise(rand.New(rand.NewSource(1)))
	said := metadata.Pairs("datum-cluster", hex(cluster), "datum-from", hex(otherID),
		"datum-to", hex(id))
	for _, wrong := range []string{"datum-cluster", "datum-to", "datum-from"} {
		lie := said.Copy()
		lie.Set(wrong, "77")
		if wrong == "datum-from" {
			lie.Set(wrong, "no number")
		}
		if err := peerStream(t, member, lie, bodies); status.Code(err) != codes.FailedPrecondition {
			t.Errorf("with a wrong %s: %v", wrong, err)
		}
	}
	// The first stream claims to come from a member. The second one claims to come from a member
	// that is not known here yet.
	if err := peerStream(t, member, said, bodies); status.Code(err) != codes.FailedPrecondition {
		t.Errorf("a stream with a member's id but another directory: %v", err)
	}
	said.Set("datum-from", "abcdef")
	for i := 0; i < len(bodies); i += 50 {
		_ = peerStream(t, member, said, bodies[i:min(i+50, len(bodies))])
		d.serves(member, pid)
	}
}

func (d *damaged) ask(member *launcher.Member, take func(*clientv3.StatusResponse)) error {
	client, err := launcher.Connect(member.Endpoint())
	if err != nil {
		return err
	}
	defer client.Close()
	answer, err := client.Status(within(d.t, 10*time.Second), member.Endpoint())
	if err == nil {
		take(answer)
	}
	return err
}

func TestALargeIntroductionIsNotDecoded(t *testing.T) {
	large := make([]byte, 65<<10)
	var answer []byte
	err := dialPeer(t, startDamaged(t).Member(0)).Invoke(must.Context(t), "/datum.Peer/Introduce", &large, &answer)
	if err == nil || !strings.Contains(err.Error(), "larger than 64 KiB") {
		t.Fatal(err)
	}
}

// Other clients send bodies that are far too large. The server must refuse them without using much
// memory, and must still serve requests.
func TestHugeBodiesOnThePeerPort(t *testing.T) {
	const quotaMiB = 256
	d := startDamaged(t, fmt.Sprintf("--rpc-memory-bytes=%d", quotaMiB<<20))
	member := d.Member(0)
	pid := member.Pid()
	before := residentMiB(t, member)
	huge := make([]byte, 700<<20)
	var all sync.WaitGroup
	for i := 0; i < 4; i++ {
		connection := dialPeer(t, member)
		all.Add(1)
		go func() {
			defer all.Done()
			var answer []byte
			err := connection.Invoke(must.Context(t), "/datum.Peer/Introduce", &huge, &answer)
			if err == nil {
				t.Error("a body of 700 MiB is accepted")
			}
		}()
	}
	done := make(chan struct{})
	go func() { all.Wait(); close(done) }()
	most := before
	for waits := true; waits; {
		select {
		case <-done:
			waits = false
		case <-time.After(20 * time.Millisecond):
			most = max(most, residentMiB(t, member))
		}
	}
	t.Logf("memory of the server: %d MiB before, %d MiB at most", before, most)
	if most > before+2*quotaMiB {
		t.Errorf("memory of the server: %d MiB before, %d MiB at most", before, most)
	}
	d.serves(member, pid)
}

// More connections than the process has file descriptors are opened on both ports. Members and
// connected clients still work. After the flood, new connections are accepted again. (The listener
// of grpc++ itself would stop forever after a failed accept.)
func TestAFloodOfConnections(t *testing.T) {
	directory := t.TempDir()
	few := filepath.Join(directory, "few_descriptors")
	script := "#!/bin/sh\nulimit -n 1024\nexec " + os.Getenv(launcher.ServerVariable) + ` "$@"` + "\n"
	if err := os.WriteFile(few, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	cluster, err := launcher.StartWith(launcher.Options{Members: 3, Binary: few})
	if err != nil {
		t.Fatal(err)
	}
	cluster.EndWith(t)
	d := &damaged{Cluster: cluster, t: t, promised: map[string]string{}}
	d.put(10)
	member := d.Member(0)
	pid := member.Pid()
	greeting := []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00")
	for _, url := range []string{member.ClientURL, member.PeerURL} {
		early, err := launcher.Connect(member.Endpoint())
		must.Succeed(d.t, err)
		_, err = early.Put(must.Context(t), "early", "1")
		must.Succeed(d.t, err)
		var flood []net.Conn
		for i := 0; i < 2000; i++ {
			connection, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
			must.Succeed(d.t, err)
			flood = append(flood, connection)
			if i%2 == 0 {
				_, _ = connection.Write(greeting[:1+i%len(greeting)])
			}
		}
		_, err = early.Put(must.Context(t), "early", "2")
		must.Succeed(d.t, err)
		d.put(10)
		for _, connection := range flood {
			connection.Close()
		}
		early.Close()
		d.serves(member, pid)
		// Other members can connect again, too.
		other := d.Member(1)
		must.Succeed(d.t, other.Kill9())
		must.Succeed(d.t, other.Restart())
		d.serves(other, other.Pid())
	}
	d.said(member, `too many connections`)
}
