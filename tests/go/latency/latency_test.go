// SPDX-License-Identifier: Apache-2.0

// Package latency tests members with default flags on slow disks and long links. The tests ask for
// progress, not for speed. `tools/dev bench field` measures that.
package latency

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/environment/slow"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// A new member fills its log with zeros. On a busy machine, all at once would not be ready in time.
var starting sync.Mutex

func startInTurn(t *testing.T, options launcher.Options) *launcher.Cluster {
	t.Parallel()
	starting.Lock()
	defer starting.Unlock()
	return launcher.ForTestWith(t, options)
}

// start returns three members whose disks and links are still fast.
func start(t *testing.T) (context.Context, *launcher.Cluster) {
	cluster := startInTurn(t, launcher.Options{Members: 3, SlowLinks: true, SlowDisks: true})
	ctx, cancel := context.WithTimeout(t.Context(), 3*must.Patience)
	t.Cleanup(cancel)
	return ctx, cluster
}

func leaderOf(ctx context.Context, t *testing.T, cluster *launcher.Cluster) *launcher.Member {
	t.Helper()
	return must.Return[*launcher.Member](t)(cluster.Leader(ctx))
}

// expectSteadyWrites waits for a series of puts through all running members, without an error and in
// one term. Single puts also succeed between endless elections.
func expectSteadyWrites(t *testing.T, cluster *launcher.Cluster) {
	t.Helper()
	var clients []*clientv3.Client
	for _, member := range cluster.Members {
		if member.Running() {
			clients = append(clients, member.ClientFor(t))
		}
	}
	must.Eventually(t, "steady writes", must.AcrossFault(time.Minute, func(ctx context.Context) error {
		var term uint64
		for i := range 9 {
			put, err := clients[i%len(clients)].Put(ctx, "key", "value")
			if err != nil {
				return fmt.Errorf("after %d puts: %w", i, err)
			}
			if i > 0 && put.Header.RaftTerm != term {
				return fmt.Errorf("term %d follows term %d", put.Header.RaftTerm, term)
			}
			term = put.Header.RaftTerm
		}
		return nil
	}))
}

func expectWritesAcrossAKill(ctx context.Context, t *testing.T, cluster *launcher.Cluster) {
	expectSteadyWrites(t, cluster)
	must.Succeed(t, leaderOf(ctx, t, cluster).Kill9())
	expectSteadyWrites(t, cluster)
}

func TestMembersKeepWritingOnSlowDisks(t *testing.T) {
	t.Parallel()
	for _, fsync := range []time.Duration{300 * time.Millisecond, 500 * time.Millisecond, time.Second} {
		t.Run(fsync.String(), func(t *testing.T) {
			ctx, cluster := start(t)
			leader := leaderOf(ctx, t, cluster)
			// Peers that are a little faster tempt the leader to hand over.
			cluster.DelayDisks(fsync * 9 / 10)
			leader.Disk.Delay(fsync)
			expectWritesAcrossAKill(ctx, t, cluster)
		})
	}
}

func TestMembersKeepWritingOnLongLinks(t *testing.T) {
	ctx, cluster := start(t)
	cluster.Links.Set(slow.Link{RoundTrip: 300 * time.Millisecond})
	expectWritesAcrossAKill(ctx, t, cluster)
}

func TestALeaseExpiresOnLongLinks(t *testing.T) {
	ctx, cluster := start(t)
	client := leaderOf(ctx, t, cluster).ClientFor(t)
	cluster.Links.Set(slow.Link{RoundTrip: 500 * time.Millisecond})
	const ttl = 5
	var asked time.Time
	must.Recover(t, "a key with a lease", func(ctx context.Context) error {
		asked = time.Now()
		lease, err := client.Grant(ctx, ttl)
		if err == nil {
			_, err = client.Put(ctx, "leased", "", clientv3.WithLease(lease.ID))
		}
		return err
	})
	must.Recover(t, "the lease expires", func(ctx context.Context) error {
		got, err := client.Get(ctx, "leased")
		if err == nil && got.Count > 0 {
			return errors.New("its key is still there")
		}
		return err
	})
	if lived := time.Since(asked); lived < ttl*time.Second {
		t.Errorf("a lease of %d s has ended after %v", ttl, lived)
	}
}

// Each value needs the link for more than a second, which is longer than the election timeout.
func TestLargePutsPassAThinLinkWithoutAnElection(t *testing.T) {
	ctx, cluster := start(t)
	cluster.Links.Set(slow.Link{RoundTrip: 30 * time.Millisecond, BytesPerSecond: 10 * slow.Mbit})
	const puts = 5
	var harms []error
	for range puts {
		expectSteadyWrites(t, cluster)
		client := leaderOf(ctx, t, cluster).ClientFor(t)
		before := must.Return[*clientv3.GetResponse](t)(client.Get(ctx, "large"))
		value := make([]byte, 1_400_000)
		rand.Read(value)
		_, err := client.Put(ctx, "large", string(value))
		after := must.Return[*clientv3.GetResponse](t)(client.Get(ctx, "large"))
		if terms := after.Header.RaftTerm - before.Header.RaftTerm; err != nil || terms > 0 {
			harms = append(harms, fmt.Errorf("%d new terms, and the error %v", terms, err))
		} else if after.Count != 1 || string(after.Kvs[0].Value) != string(value) {
			t.Fatal("the value has changed")
		}
	}
	// A busy machine may cause an election too.
	if len(harms) > puts/2 {
		t.Errorf("of %d puts:\n%v", puts, errors.Join(harms...))
	}
}

// keepWriting writes new keys through a fault. Its result stops that, and returns the acknowledged keys.
func keepWriting(t *testing.T, member *launcher.Member) (stop func() []string) {
	client := member.ClientFor(t)
	ctx, cancel := context.WithCancel(t.Context())
	var acknowledged []string
	var writer sync.WaitGroup
	writer.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			key := "written/" + rand.Text()
			if _, err := client.Put(ctx, key, ""); err == nil {
				acknowledged = append(acknowledged, key)
			}
		}
	})
	return func() []string {
		cancel()
		writer.Wait()
		return acknowledged
	}
}

func TestAllMembersOutliveAPauseOfAllDisks(t *testing.T) {
	ctx, cluster := start(t)
	expectAllToOutliveAPause(t, cluster, leaderOf(ctx, t, cluster))
}

func TestAllMembersOutliveAPauseThatReachesTheLeaderFirst(t *testing.T) {
	ctx, cluster := start(t)
	deposeByDisk(ctx, t, cluster)
	leader := leaderOf(ctx, t, cluster)
	must.Return[*clientv3.PutResponse](t)(leader.ClientFor(t).Put(ctx, "key", "value"))
	expectAllToOutliveAPause(t, cluster, leader)
}

func expectAllToOutliveAPause(t *testing.T, cluster *launcher.Cluster, leader *launcher.Member) {
	for _, member := range cluster.Members {
		member.Disk.Pause()
	}
	stop := keepWriting(t, leader)
	must.Happen(t, "a sync waits", leader.Disk.Busy)
	time.Sleep(25 * time.Second)
	if keys := stop(); len(keys) > 0 {
		t.Errorf("%d puts were acknowledged without a sync", len(keys))
	}
	for _, member := range cluster.Members {
		member.Disk.Resume()
		must.Succeed(t, member.Crashes())
	}
	expectSteadyWrites(t, cluster)
	for _, member := range cluster.Members {
		must.Succeed(t, member.Crashes())
	}
}

// deposeByDisk pauses the leader's disk, and returns that member when another one leads.
func deposeByDisk(ctx context.Context, t *testing.T, cluster *launcher.Cluster) *launcher.Member {
	expectSteadyWrites(t, cluster)
	leader := leaderOf(ctx, t, cluster)
	leader.Disk.Pause()
	t.Cleanup(leader.Disk.Resume)
	stop := keepWriting(t, leader)
	must.Happen(t, "another member leads", func() bool { return leaderOf(ctx, t, cluster) != leader })
	stop()
	return leader
}

func expectEndByDisk(t *testing.T, member *launcher.Member) {
	must.Happen(t, "the member ends", func() bool {
		return strings.Contains(member.Log(), "below the data directory has not finished a write")
	})
}

// After the hand-over, its reads would wait for the first entry of the new term.
func TestAMemberWithADeadDiskEndsAlsoInAnIdleCluster(t *testing.T) {
	ctx, cluster := start(t)
	expectEndByDisk(t, deposeByDisk(ctx, t, cluster))
}

func TestAMemberWithAStalledDiskStaysIfTheQuorumNeedsIt(t *testing.T) {
	ctx, cluster := start(t)
	expectSteadyWrites(t, cluster)
	leader := leaderOf(ctx, t, cluster)
	followers := slices.DeleteFunc(slices.Clone(cluster.Members), func(m *launcher.Member) bool { return m == leader })
	followers[0].Disk.Pause()
	stop := keepWriting(t, leader)
	time.Sleep(7 * time.Second)
	must.Succeed(t, followers[1].Kill9())
	time.Sleep(18 * time.Second)
	stop()
	followers[0].Disk.Resume()
	time.Sleep(time.Second)
	must.Succeed(t, followers[0].Crashes())
	expectSteadyWrites(t, cluster)
}

// A member applies the first write of a cluster only after a sync.
func TestAMemberEndsIfItsDiskDiesBeforeTheFirstWrite(t *testing.T) {
	ctx, cluster := start(t)
	follower := must.Return[*launcher.Member](t)(cluster.Follower(ctx))
	// The member saves its blank trail meanwhile.
	time.Sleep(3 * time.Second)
	follower.Disk.Pause()
	defer follower.Disk.Resume()
	for range 2 {
		must.Return[*clientv3.PutResponse](t)(leaderOf(ctx, t, cluster).ClientFor(t).Put(ctx, "key", "value"))
	}
	expectEndByDisk(t, follower)
}

// The followers commit entries that the leader has not written yet. Their absence is no damage.
func TestAKilledLeaderWithASlowDiskFindsNoDamage(t *testing.T) {
	ctx, cluster := start(t)
	checked := 0
	for kills := 0; kills < 3 || checked == 0; kills++ {
		leader := leaderOf(ctx, t, cluster)
		leader.Disk.Delay(200 * time.Millisecond)
		stop := keepWriting(t, leader)
		time.Sleep(2 * time.Second)
		must.Happen(t, "a sync waits", leader.Disk.Busy)
		must.Succeed(t, leader.Kill9())
		keys := stop()
		leader.Disk.Delay(0)
		must.Succeed(t, leader.Restart())
		expectSteadyWrites(t, cluster)
		if strings.Contains(leader.Log(), "log damaged") {
			t.Fatalf("%s reports a damaged log", leader.Name)
		}
		client := leader.ClientFor(t)
		for _, key := range keys {
			if must.Return[*clientv3.GetResponse](t)(client.Get(ctx, key)).Count != 1 {
				t.Fatalf("%s has lost %s", leader.Name, key)
			}
		}
		checked += len(keys)
	}
}

func anonymousClient(t *testing.T, flags ...string) *clientv3.Client {
	cluster := startInTurn(t, launcher.Options{Members: 1, Flags: flags})
	must.Succeed(t, cluster.TurnOnAuthentication(t.Context()))
	return cluster.Member(0).ClientFor(t)
}

func TestTheMemberListNeedsAUser(t *testing.T) {
	if _, err := anonymousClient(t).MemberList(t.Context()); !errors.Is(err, rpctypes.ErrUserEmpty) {
		t.Errorf("got %v, want %v", err, rpctypes.ErrUserEmpty)
	}
}

func TestAPublicMemberListNeedsNoUser(t *testing.T) {
	client := anonymousClient(t, "--public-member-list")
	list := must.Return[*clientv3.MemberListResponse](t)(client.MemberList(t.Context()))
	if len(list.Members) != 1 || len(list.Members[0].ClientURLs) != 1 {
		t.Errorf("the members are %v", list.Members)
	}
	if _, err := client.Get(t.Context(), "key"); !errors.Is(err, rpctypes.ErrUserEmpty) {
		t.Errorf("a get: got %v, want %v", err, rpctypes.ErrUserEmpty)
	}
}
