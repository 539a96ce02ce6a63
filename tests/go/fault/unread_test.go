// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
)

// starer sends requests, and does not read the responses.
type starer struct {
	t          *testing.T
	connection *grpc.ClientConn
}

func newStarer(t *testing.T, member *launcher.Member) *starer {
	t.Helper()
	connection, err := grpc.NewClient(member.Endpoint(),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		// With fixed sizes, gRPC does not enlarge the windows.
		grpc.WithInitialWindowSize(64<<10), grpc.WithInitialConnWindowSize(16<<20),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { connection.Close() })
	return &starer{t, connection}
}

func (s *starer) begin(method string, request proto.Message) grpc.ClientStream {
	s.t.Helper()
	stream, err := s.connection.NewStream(must.Context(s.t),
		&grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err == nil {
		err = stream.SendMsg(request)
	}
	if err == nil {
		err = stream.CloseSend()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return stream
}

// endOf reads all messages, and returns the error that ended the stream.
func endOf(stream grpc.ClientStream) error {
	for {
		// Any message can be decoded as Empty, because unknown fields are kept.
		if err := stream.RecvMsg(new(emptypb.Empty)); err != nil {
			return err
		}
	}
}

// sentAway returns true if the server ended the call with an error of its own. If that happens in
// the middle of a message, grpc-go reports only an unexpected EOF.
func sentAway(err error) bool {
	got := status.Convert(err)
	return strings.HasPrefix(got.Message(), "datum: ") ||
		got.Code() == codes.Internal && got.Message() == "unexpected EOF"
}

// impatientMember returns a member with little memory for responses and a short --unread-timeout.
// It has values of these sizes.
func impatientMember(t *testing.T, sizes map[string]int) (*launcher.Member, *clientv3.Client) {
	t.Helper()
	member := launcher.ForTest(t, 1, "--unread-timeout=2s", "--answer-memory-bytes=8388608").Member(0)
	client, err := launcher.Connect(member.Endpoint())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	for key, bytes := range sizes {
		if _, err := client.Put(must.Context(t), key, strings.Repeat("x", bytes)); err != nil {
			t.Fatal(err)
		}
	}
	return member, client
}

func holdsAnswers(t *testing.T, member *launcher.Member) bool {
	t.Helper()
	response, err := http.Get(member.ClientURL + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return !strings.Contains(string(page), "datum_memory_used_bytes{use=\"answers\"} 0\n")
}

// Clients request large responses and do not read them. The server ends their calls and uses the
// memory for other clients. Its total memory stays limited.
func TestClientsThatDoNotRead(t *testing.T) {
	sizes := map[string]int{}
	for i := range 40 {
		sizes[fmt.Sprintf("large/%02d", i)] = 1 << 20
	}
	member, _ := impatientMember(t, sizes)
	before := residentMiB(t, member)
	some := &etcdserverpb.RangeRequest{Key: []byte("large/00"), RangeEnd: []byte("large/02")}
	all := &etcdserverpb.RangeRequest{Key: []byte("large/"), RangeEnd: []byte("large0")}
	s := newStarer(t, member)
	var unread []grpc.ClientStream
	for i := 0; i < 4; i++ {
		unread = append(unread, s.begin("/etcdserverpb.KV/Range", some))
	}
	unread = append(unread, s.begin("/etcdserverpb.Maintenance/Snapshot", &etcdserverpb.SnapshotRequest{}))
	unread = append(unread, s.begin("/etcdserverpb.KV/RangeStream", all))
	began := time.Now()
	// A client that reads is served as soon as the other calls have ended.
	for {
		answer := new(etcdserverpb.RangeResponse)
		err := s.connection.Invoke(must.Context(t), "/etcdserverpb.KV/Range", some, answer)
		if err == nil {
			break
		}
		if status.Code(err) != codes.ResourceExhausted || time.Since(began) > time.Minute {
			t.Fatalf("after %v: %v", time.Since(began), err)
		}
	}
	t.Logf("served after %v, %d MiB before, %d now", time.Since(began), before, residentMiB(t, member))
	// A call that got its memory late may still be open, and would succeed if it were read now.
	for holdsAnswers(t, member) {
		if time.Since(began) > 90*time.Second {
			t.Fatal("the unread calls have not ended")
		}
		time.Sleep(50 * time.Millisecond)
	}
	for i, stream := range unread {
		if err := endOf(stream); !sentAway(err) {
			t.Errorf("call %d ended with %v", i, err)
		}
	}
	if now := residentMiB(t, member); now > before+64 {
		t.Errorf("%d MiB before, %d MiB at the end", before, now)
	}
}

// The server ends a watch stream whose client sends requests and never reads.
func TestAWatchStreamThatIsNeverRead(t *testing.T) {
	cluster := launcher.ForTest(t, 1)
	member := cluster.Member(0)
	s := newStarer(t, member)
	stream, err := etcdserverpb.NewWatchClient(s.connection).Watch(within(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	ask := &etcdserverpb.WatchRequest{RequestUnion: &etcdserverpb.WatchRequest_CreateRequest{
		CreateRequest: &etcdserverpb.WatchCreateRequest{Key: []byte("b"), RangeEnd: []byte("a")}}}
	before := residentMiB(t, member)
	for err == nil {
		err = stream.Send(ask)
	}
	if err := endOf(stream); !sentAway(err) {
		t.Errorf("ended with %v", err)
	}
	if now := residentMiB(t, member); now > before+64 {
		t.Errorf("%d MiB before, %d MiB at the end", before, now)
	}
}

// manyLeases grants so many leases that the list of them is a large response. It returns a lease
// with many long keys.
func manyLeases(t *testing.T, client *clientv3.Client) int64 {
	t.Helper()
	ctx := must.Context(t)
	const hands, each = 32, 180
	granted := make(chan error, hands)
	for range hands {
		go func() {
			var err error
			for i := 0; i < each && err == nil; i++ {
				_, err = client.Grant(ctx, 3600)
			}
			granted <- err
		}()
	}
	for range hands {
		if err := <-granted; err != nil {
			t.Fatal(err)
		}
	}
	lease, err := client.Grant(ctx, 3600)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 30 {
		key := fmt.Sprintf("leased/%d/%s", i, strings.Repeat("k", 2000))
		if _, err := client.Put(ctx, key, "", clientv3.WithLease(lease.ID)); err != nil {
			t.Fatal(err)
		}
	}
	return int64(lease.ID)
}

// Many clients do not read their medium-sized responses. The memory limit is the same as for large
// responses, and these clients are disconnected.
func TestManyAnswersThatAreNotRead(t *testing.T) {
	member, client := impatientMember(t,
		map[string]int{"middling": 60 << 10, "small": 2 << 10, "election/1": 60 << 10})
	lease := manyLeases(t, client)
	get := func(key string) *etcdserverpb.RangeRequest { return &etcdserverpb.RangeRequest{Key: []byte(key)} }
	write := &etcdserverpb.TxnRequest{Success: []*etcdserverpb.RequestOp{
		{Request: &etcdserverpb.RequestOp_RequestPut{RequestPut: &etcdserverpb.PutRequest{Key: []byte("written")}}},
		{Request: &etcdserverpb.RequestOp_RequestRange{RequestRange: get("middling")}}}}
	for _, load := range []struct {
		name, method string
		request      proto.Message
		lie          int // the number of calls that may stay open
	}{
		{"Range", "/etcdserverpb.KV/Range", get("middling"), 0},
		{"Txn", "/etcdserverpb.KV/Txn", write, 0},
		{"Leases", "/etcdserverpb.Lease/LeaseLeases", &etcdserverpb.LeaseLeasesRequest{}, 0},
		{"KeysOfALease", "/etcdserverpb.Lease/LeaseTimeToLive",
			&etcdserverpb.LeaseTimeToLiveRequest{ID: lease, Keys: true}, 0},
		{"Leader", "/v3electionpb.Election/Leader", &electionpb.LeaderRequest{Name: []byte("election")}, 0},
		{"small", "/etcdserverpb.KV/Range", get("small"), 1000},
	} {
		t.Run(load.name, func(t *testing.T) {
			const calls = 3000
			before := residentMiB(t, member)
			s := newShutStarer(t, member)
			for i := 0; i < calls; i++ {
				s.ask(load.method, load.request)
			}
			most := before
			began := time.Now()
			for s.lying() > load.lie && time.Since(began) < 30*time.Second {
				most = max(most, residentMiB(t, member))
				time.Sleep(100 * time.Millisecond)
			}
			lying, ends := s.lying(), s.ends()
			t.Logf("%d MiB before, up to %d; after %v %d calls are open, and the others ended with %v", before, most,
				time.Since(began), lying, ends)
			if lying > load.lie {
				t.Errorf("%d of %d calls are still open", lying, calls)
			}
			if ends[strconv.Itoa(int(codes.DeadlineExceeded))] == 0 {
				t.Error("no client was disconnected because it did not read")
			}
			// Without the limit, 3000 responses of 60 KiB would need 175 MiB.
			if most > before+100 {
				t.Errorf("%d MiB before, up to %d MiB", before, most)
			}
			if _, err := client.Get(must.Context(t), "middling"); err != nil {
				t.Errorf("a client that reads is not served: %v", err)
			}
		})
	}
}

// A message that cannot be decoded ends a watch stream at once, even if its client does not read.
func TestGarbageOnAStreamThatIsNotRead(t *testing.T) {
	cluster := launcher.ForTest(t, 1)
	member := cluster.Member(0)
	client, err := launcher.Connect(member.Endpoint())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	s := newStarer(t, member)
	stream, err := etcdserverpb.NewWatchClient(s.connection).Watch(within(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	ask := &etcdserverpb.WatchRequest{RequestUnion: &etcdserverpb.WatchRequest_CreateRequest{
		CreateRequest: &etcdserverpb.WatchCreateRequest{Key: []byte("g")}}}
	if err := stream.Send(ask); err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	for i := 0; i < 3; i++ {
		if _, err := client.Put(must.Context(t), "g", strings.Repeat("x", 200<<10)); err != nil {
			t.Fatal(err)
		}
	}
	garbage := new(emptypb.Empty)
	garbage.ProtoReflect().SetUnknown([]byte{0x0a, 0xff, 0xff, 0xff, 0xff, 0x0f, 1})
	if err := stream.SendMsg(garbage); err != nil {
		t.Fatal(err)
	}
	// Send fails when the stream has ended, even if nothing was read.
	began := time.Now()
	for err == nil {
		if time.Since(began) > 20*time.Second {
			t.Fatal("the stream has not ended")
		}
		err = stream.Send(ask)
		time.Sleep(10 * time.Millisecond)
	}
	err = endOf(stream)
	if got := status.Convert(err); got.Code() != codes.Internal {
		t.Errorf("ended with %v", err)
	}
}
