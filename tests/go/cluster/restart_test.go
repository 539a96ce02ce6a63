// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/environment/slow"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func clientOfAll(t *testing.T, cluster *launcher.Cluster) *clientv3.Client {
	client := must.Return[*clientv3.Client](t)(cluster.Connect(cluster.Endpoints()...))
	t.Cleanup(func() { client.Close() })
	return client
}

// keepWriting returns a function that ends the writers. Each failed call fails the test.
func keepWriting(t *testing.T, client *clientv3.Client, done *atomic.Int64) func() {
	var stop atomic.Bool
	var writers sync.WaitGroup
	for range 4 {
		writers.Go(func() {
			for ; !stop.Load(); time.Sleep(time.Millisecond) {
				if _, err := client.Put(must.Context(t), "key", "value"); err != nil {
					t.Errorf("a put has failed: %v", err)
					return
				}
				done.Add(1)
			}
		})
	}
	return func() {
		stop.Store(true)
		writers.Wait()
	}
}

func TestAKilledMemberWithoutAQuorumServesWhatItHasShown(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 3)
	member := cluster.Member(0)
	member.Put(t, "key", "old")
	// The last write cannot commit without this member, so its log has that write.
	must.Succeed(t, cluster.Member(1).Stop())
	revision := member.Put(t, "key", "new")
	must.Succeed(t, member.Kill9())
	must.Succeed(t, cluster.Member(2).Kill9())
	must.Succeed(t, member.Launch())
	member.AwaitLog(t, "listening member=")
	got := must.Return[*clientv3.GetResponse](t)(member.ClientFor(t).Get(must.Context(t), "key", clientv3.WithSerializable()))
	if got.Header.Revision != revision || string(got.Kvs[0].Value) != "new" {
		t.Errorf("after revision %d, the member answers %v", revision, got)
	}
}

func TestAWatchOnAFollowerBeginsAfterTheLastWrite(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTestWith(t, launcher.Options{Members: 3, SlowLinks: true})
	ctx := must.Context(t)
	leader := must.Return[*launcher.Member](t)(cluster.Leader(ctx))
	follower := must.Return[*launcher.Member](t)(cluster.Follower(ctx)).ClientFor(t)
	// The follower learns of a commit 50 ms after the leader's client.
	cluster.Links.Set(slow.Link{RoundTrip: 100 * time.Millisecond})
	leader.Put(t, "key", "past")
	events := follower.Watch(ctx, "key")
	leader.Put(t, "key", "future")
	if first := <-events; len(first.Events) == 0 || string(first.Events[0].Kv.Value) != "future" {
		t.Errorf("the watch begins with %v", first)
	}
}

func TestAMemberThatCannotJoinSendsItsClientsToTheOthers(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 3)
	ctx := must.Context(t)
	sick := must.Return[*launcher.Member](t)(cluster.Follower(ctx))
	sick.Put(t, "key", "value")
	must.Succeed(t, sick.Stop())
	elsewhere := must.Return[[]int](t)(launcher.FreePorts(1))[0]
	must.Succeed(t, sick.Launch(fmt.Sprint("--listen-peer-urls=http://127.0.0.1:", elsewhere)))
	sick.AwaitLog(t, "listening member=")
	alone := sick.ClientFor(t)
	must.Return[*clientv3.StatusResponse](t)(alone.Status(ctx, sick.Endpoint()))
	must.Return[*clientv3.GetResponse](t)(alone.Get(ctx, "key", clientv3.WithSerializable()))

	var done atomic.Int64
	end := keepWriting(t, clientOfAll(t, cluster), &done)
	must.Happen(t, "puts succeed", func() bool { return done.Load() > 500 || t.Failed() })
	end()
	sick.Datumctl().Output(t, "snapshot", "save", t.TempDir()+"/backup.db")
}

func TestAClientWithOneEndpointWaitsUntilItsMemberHasAQuorum(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 3)
	first, second := cluster.Member(0), cluster.Member(1)
	must.Succeed(t, first.Stop())
	must.Succeed(t, cluster.Member(2).Stop())
	// On a busy machine, a start could take longer than the server lets a call wait.
	must.Succeed(t, second.Pause())
	must.Succeed(t, first.Launch())
	first.AwaitLog(t, "no commits")
	client := first.ClientFor(t)
	result := make(chan error)
	go func() {
		_, err := client.Put(must.Context(t), "key", "value")
		result <- err
	}()
	must.Happen(t, "the put is sent away", func() bool {
		count, _ := first.Metric(`grpc_server_started_total{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"}`)
		return count > 0
	})
	must.Succeed(t, second.Resume())
	must.Succeed(t, <-result)
}

func TestARollingRestartFailsNoCall(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 3)
	var done atomic.Int64
	defer keepWriting(t, clientOfAll(t, cluster), &done)()
	for range 3 {
		before := done.Load()
		must.Happen(t, "puts succeed", func() bool { return done.Load() > before+20 || t.Failed() })
		leader := must.Return[*launcher.Member](t)(cluster.Leader(must.Context(t)))
		must.Succeed(t, leader.Stop())
		must.Succeed(t, leader.Restart())
	}
}

func TestAWatchThatRequiresALeaderOutlastsAShortGap(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 3)
	ctx := must.Context(t)
	member := cluster.Member(0)
	client := member.ClientFor(t)
	events := client.Watch(clientv3.WithRequireLeader(ctx), "key")
	for _, other := range cluster.Members[1:] {
		must.Succeed(t, other.Pause())
	}
	member.AwaitLog(t, `waiting_for="a leader"`) // after two seconds
	for _, other := range cluster.Members[1:] {
		must.Succeed(t, other.Resume())
	}
	must.Recover(t, "a put", func(ctx context.Context) error {
		_, err := client.Put(ctx, "key", "value")
		return err
	})
	if response := <-events; len(response.Events) == 0 {
		t.Errorf("the watch has ended: %v", response.Err())
	}
}
