// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const (
	smallMemory = 256 << 20
	valueBytes  = 100_000
)

// small is a member with the least memory. Its test fails if it has ever used more.
type small struct {
	t       *testing.T
	ctx     context.Context
	member  *launcher.Member
	client  *clientv3.Client
	gateway launcher.Gateway
}

func startSmall(t *testing.T, flags ...string) *small {
	// The election timeout also gives requests more time, which they need on a busy machine.
	flags = append(flags, fmt.Sprint("--memory-bytes=", smallMemory), "--election-timeout=30000")
	member := launcher.ForTest(t, 1, flags...).Member(0)
	client, err := launcher.Connect(member.Endpoint())
	must.Succeed(t, err)
	t.Cleanup(func() {
		client.Close()
		peak, err := member.Memory("VmHWM")
		must.Succeed(t, err)
		t.Logf("the peak was %d MiB of %d", peak>>20, smallMemory>>20)
		if peak > smallMemory {
			t.Fail()
		}
	})
	return &small{t, patient(t), member, client,
		launcher.Gateway{URL: member.ClientURL, Client: http.DefaultClient}}
}

func (s *small) fill(keys int) {
	const writers = 10
	inParallel(s.t, writers, func(number int) error {
		for i := number; i < keys; i += writers {
			if _, err := s.client.Put(s.ctx, fmt.Sprint("a", i), randomValue(valueBytes)); err != nil {
				return err
			}
		}
		return nil
	})
}

// apply writes the keys as one revision.
func (s *small) apply(keys int) {
	var edits []launcher.Object
	for i := range keys {
		edits = append(edits, launcher.Object{"key": fmt.Append(nil, "a", i),
			"value": []byte(randomValue(valueBytes))})
	}
	for {
		err := s.gateway.Call(s.ctx, "/datum/v1/apply", launcher.Object{"edits": edits}, nil)
		// A new cluster raises its format soon after its start.
		if err == nil || !strings.Contains(err.Error(), "cluster upgrade") {
			must.Succeed(s.t, err)
			return
		}
		time.Sleep(time.Second)
	}
}

// watch uses a connection of its own. Its window is fixed, so events stay in the server until Recv.
func (s *small) watch(previous bool) pb.Watch_WatchClient {
	connection, err := grpc.NewClient(s.member.Endpoint(), grpc.WithInitialWindowSize(64<<10),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.Succeed(s.t, err)
	s.t.Cleanup(func() { connection.Close() })
	stream, err := pb.NewWatchClient(connection).Watch(s.ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	must.Succeed(s.t, err)
	must.Succeed(s.t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("b"), PrevKv: previous}}}))
	_, err = stream.Recv()
	must.Succeed(s.t, err)
	return stream
}

func (s *small) expectEvents(stream pb.Watch_WatchClient, events int) {
	s.t.Helper()
	response, err := stream.Recv()
	must.Succeed(s.t, err)
	if len(response.Events) != events {
		s.t.Errorf("got %d of %d events: %s", len(response.Events), events, response.CancelReason)
	}
}

func TestOneRevisionReachesAllSlowWatchers(t *testing.T) {
	for _, each := range []struct{ loops, watchers, keys int }{{1, 20, 160}, {5, 20, 160}, {5, 150, 10}} {
		t.Run(fmt.Sprintf("%+v", each), func(t *testing.T) {
			s := startSmall(t, fmt.Sprint("--client-threads=", each.loops))
			var streams []pb.Watch_WatchClient
			for range each.watchers {
				streams = append(streams, s.watch(false))
			}
			s.apply(each.keys)
			// All others wait with the revision in their queues.
			for _, stream := range slices.Backward(streams) {
				s.expectEvents(stream, each.keys)
			}
		})
	}
}

func TestWatchersOfTheGatewayTakeTurns(t *testing.T) {
	const watchers, keys = 12, 100
	s := startSmall(t)
	var streams []*bufio.Reader
	for i := range watchers {
		body, err := s.gateway.Open(s.ctx, "/v3/watch", launcher.Object{
			"create_request": launcher.Object{"key": []byte("a"), "range_end": []byte("b")}})
		must.Succeed(t, err)
		defer body.Close()
		streams = append(streams, bufio.NewReader(body))
		_, err = streams[i].ReadBytes('\n')
		must.Succeed(t, err)
	}
	s.apply(keys)
	// The clients read nothing until the member has gone on to a later revision.
	later, err := s.client.Put(s.ctx, "b", "")
	must.Succeed(t, err)
	response := <-s.client.Watch(s.ctx, "b", clientv3.WithRev(later.Header.Revision))
	must.Succeed(t, response.Err())
	inParallel(t, watchers, func(number int) error {
		line, err := streams[number].ReadBytes('\n')
		if events := bytes.Count(line, []byte(`"kv"`)); events != keys {
			return fmt.Errorf("got %d events: %v", events, err)
		}
		return err
	})
}

func TestTheLargestApplyGetsThroughAsJSON(t *testing.T) {
	const keys = 20 << 20 / valueBytes
	s := startSmall(t)
	stream := s.watch(false)
	s.apply(keys)
	s.expectEvents(stream, keys)
}

func TestTooManyPreviousValuesCancelOnlyTheirWatcher(t *testing.T) {
	const keys = 1500
	s := startSmall(t)
	s.fill(keys)
	withValues, without := s.watch(true), s.watch(false)
	deleted, err := s.client.Delete(s.ctx, "a", clientv3.WithPrefix())
	must.Succeed(t, err)
	s.expectEvents(without, keys)
	response, err := withValues.Recv()
	must.Succeed(t, err)
	if !strings.Contains(response.CancelReason, "larger than max") ||
		response.CompactRevision != deleted.Header.Revision+1 {
		t.Errorf("got %d events, the reason %q and the compact revision %d", len(response.Events),
			response.CancelReason, response.CompactRevision)
	}
}

func TestATxnOfManyLargeRangesGetsThrough(t *testing.T) {
	s := startSmall(t)
	s.fill(30)
	get := clientv3.OpGet("a", clientv3.WithPrefix())
	want, err := s.client.Do(s.ctx, get)
	must.Succeed(t, err)
	// Small responses lie between the large ones.
	inner := clientv3.OpTxn(nil, []clientv3.Op{get, clientv3.OpGet("b"), get}, nil)
	got, err := s.client.Txn(s.ctx).Then(slices.Repeat([]clientv3.Op{inner}, 64)...).Commit()
	must.Succeed(t, err)
	same := func(a, b *mvccpb.KeyValue) bool { return bytes.Equal(a.Value, b.Value) }
	for i := range 128 {
		kvs := got.Responses[i/2].GetResponseTxn().Responses[i%2*2].GetResponseRange().Kvs
		if !slices.EqualFunc(kvs, want.Get().Kvs, same) {
			t.Fatalf("range %d differs", i)
		}
	}
}

func TestASortedReadOf72MBGetsThrough(t *testing.T) {
	s := startSmall(t)
	s.fill(720)
	got, err := s.client.Get(s.ctx, "a", clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByValue, clientv3.SortAscend))
	must.Succeed(t, err)
	byValue := func(a, b *mvccpb.KeyValue) int { return bytes.Compare(a.Value, b.Value) }
	if got.Count != 720 || len(got.Kvs) != 720 || got.Header.Revision != 721 || !slices.IsSortedFunc(got.Kvs, byValue) {
		t.Errorf("%d of %d keys at revision %d, or not sorted", len(got.Kvs), got.Count, got.Header.Revision)
	}
}

func TestAWriteWithTooLargeAResponseGetsAFinalError(t *testing.T) {
	s := startSmall(t)
	s.fill(30)
	ranges := slices.Repeat([]clientv3.Op{clientv3.OpGet("a", clientv3.WithPrefix())}, 127)
	_, err := s.client.Txn(s.ctx).Then(append(ranges, clientv3.OpPut("b", ""))...).Commit()
	if err == nil || !strings.Contains(err.Error(), "larger than max (67108864 bytes)") {
		t.Errorf("the error is %v", err)
	}
}

func TestLargeAnswersTakeTurns(t *testing.T) {
	// These reads fill the memory faster than the member gives free pages back.
	t.Setenv("MALLOC_CONF", "dirty_decay_ms:0")
	const clients = 8
	s := startSmall(t, fmt.Sprint("--read-threads=", clients))
	s.fill(30)
	ranges := slices.Repeat([]clientv3.Op{clientv3.OpGet("a", clientv3.WithPrefix())}, 16)
	inParallel(t, clients, func(int) error {
		_, err := s.client.Txn(s.ctx).Then(ranges...).Commit()
		return err
	})
}

func TestThreadsKeepNoFreePagesNearTheLimit(t *testing.T) {
	const clients = 8
	// Pages would also go back after some seconds, but too late.
	t.Setenv("MALLOC_CONF", "dirty_decay_ms:3600000,narenas:32")
	member := launcher.ForTest(t, 1, fmt.Sprint("--memory-bytes=", smallMemory), fmt.Sprint("--read-threads=", clients),
		"--election-timeout=30000").Member(0)
	client := must.Return[*clientv3.Client](t)(launcher.Connect(member.Endpoint()))
	defer client.Close()
	s := &small{t: t, ctx: patient(t), client: client}
	s.fill(30)
	ranges := slices.Repeat([]clientv3.Op{clientv3.OpGet("a", clientv3.WithPrefix())}, 16)
	inParallel(t, clients, func(int) error {
		_, err := client.Txn(s.ctx).Then(ranges...).Commit()
		return err
	})
	must.Happen(t, "half of the memory is free", func() bool {
		used, err := member.Memory("RssAnon")
		must.Succeed(t, err)
		return used <= smallMemory/2
	})
}
