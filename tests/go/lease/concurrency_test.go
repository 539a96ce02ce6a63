// SPDX-License-Identifier: Apache-2.0

package lease

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// Go's concurrency package manages its queues itself, with leases and watches. In each subtest, the
// leader is killed and restarted.
func TestConcurrencyPackage(t *testing.T) { onThree(t, concurrencyPackage) }

func concurrencyPackage(t *testing.T, cluster *launcher.Cluster) {
	ctx := deadline(t, 150*time.Second)
	t.Run("mutex", func(t *testing.T) { mutexes(t, ctx, cluster) })
	t.Run("election", func(t *testing.T) { elections(t, ctx, cluster) })
	t.Run("stm", func(t *testing.T) { transfers(t, ctx, cluster) })
}

// progress counts the finished work. The leader is killed in the middle.
type progress struct {
	done   atomic.Int64
	struck atomic.Bool   // set just before the kill
	killed chan struct{} // closed when the killed member serves again, or could not be restarted
	enough int64
}

// killAmid kills and restarts the leader when `enough` work is done.
func killAmid(t *testing.T, ctx context.Context, cluster *launcher.Cluster, enough int64) *progress {
	p := &progress{killed: make(chan struct{}), enough: enough}
	go func() {
		defer close(p.killed)
		for p.done.Load() < enough && ctx.Err() == nil {
			time.Sleep(5 * time.Millisecond)
		}
		leader, err := cluster.Leader(ctx)
		if err == nil {
			p.struck.Store(true)
			err = leader.Restart() // kills it with kill -9 first
		}
		if err != nil {
			t.Error(err)
		}
		p.enough = p.done.Load() + enough
	}()
	return p
}

// over returns true when as much work has been done after the restart as before the kill.
func (p *progress) over(ctx context.Context) bool {
	select {
	case <-p.killed:
		return p.done.Load() >= p.enough || ctx.Err() != nil
	default:
		return ctx.Err() != nil
	}
}

// check fails if the work did not end before the deadline.
func (p *progress) check(t *testing.T, ctx context.Context) {
	t.Helper()
	<-p.killed
	t.Logf("%d in all", p.done.Load())
	if ctx.Err() != nil {
		t.Fatalf("only %d of %d units of work are done", p.done.Load(), p.enough)
	}
}

func sessionsOf(t *testing.T, client *clientv3.Client, n int) []*concurrency.Session {
	t.Helper()
	sessions := make([]*concurrency.Session, n)
	for i := range sessions {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
		if err != nil {
			t.Fatal(err)
		}
		sessions[i] = session
	}
	return sessions
}

// again repeats a call that fails after the kill, until it succeeds or the time is over.
func (p *progress) again(ctx context.Context, try func(context.Context) error) error {
	if err := try(ctx); err == nil || !p.struck.Load() {
		return err
	}
	return must.Poll(ctx, must.AcrossFault(must.Patience, try))
}

// Eight sessions increase a counter under a lock. No increment is lost.
func mutexes(t *testing.T, ctx context.Context, cluster *launcher.Cluster) {
	client := connect(t, cluster.Endpoints()...)
	sessions := sessionsOf(t, client, 8)
	progress := killAmid(t, ctx, cluster, 100)
	count, inside := int64(0), 0
	var group sync.WaitGroup
	for _, session := range sessions {
		group.Add(1)
		go func() {
			defer group.Done()
			defer session.Close()
			mutex := concurrency.NewMutex(session, "mutex")
			for !progress.over(ctx) {
				if err := progress.again(ctx, mutex.Lock); err != nil {
					t.Error(err)
					return
				}
				inside++ // if two sessions hold the lock, the race detector also reports this
				if inside != 1 {
					t.Error("two sessions hold the lock")
				}
				count++
				inside--
				progress.done.Add(1)
				if err := progress.again(ctx, mutex.Unlock); err != nil {
					t.Error(err)
				}
			}
		}()
	}
	group.Wait()
	progress.check(t, ctx)
	if count != progress.done.Load() {
		t.Fatalf("%d of %d", count, progress.done.Load())
	}
}

// Four sessions are elected in turn, each time with a new value. There is never more than one
// leader. An observer sees the leaders in the right order.
func elections(t *testing.T, ctx context.Context, cluster *launcher.Cluster) {
	client := connect(t, cluster.Endpoints()...)
	sessions := sessionsOf(t, client, 4)
	progress := killAmid(t, ctx, cluster, 40)
	observed := observe(ctx, t, sessions[0], progress)
	var leading atomic.Int64
	var group sync.WaitGroup
	for number, session := range sessions {
		group.Add(1)
		go func() {
			defer group.Done()
			// Closing the session resigns too. So it does no harm if the response to a Resign is lost.
			defer session.Close()
			election := concurrency.NewElection(session, "election")
			for term := 0; !progress.over(ctx); term++ {
				name := fmt.Sprintf("%d/%d", number, term)
				if err := progress.again(ctx, func(ctx context.Context) error {
					return election.Campaign(ctx, name)
				}); err != nil {
					t.Error(err)
					return
				}
				if leading.Add(1) != 1 {
					t.Error("there are two leaders")
				}
				progress.done.Add(1)
				time.Sleep(time.Millisecond)
				leading.Add(-1)
				if err := progress.again(ctx, election.Resign); err != nil {
					t.Error(err)
				}
			}
		}()
	}
	group.Wait()
	progress.check(t, ctx)
	if seen := <-observed; seen == 0 {
		t.Error("the observer saw no leader")
	}
}

// observe counts the leaders that an observer sees until the work is over. They must come in the
// order of the queue.
func observe(ctx context.Context, t *testing.T, session *concurrency.Session,
	progress *progress) <-chan int {
	counted := make(chan int, 1)
	go func() {
		seen, revision := 0, int64(0)
		defer func() { counted <- seen }()
		for !progress.over(ctx) {
			// An error of its watch ends the observer, so it is started again.
			some, cancel := context.WithTimeout(ctx, time.Second)
			for got := range concurrency.NewElection(session, "election").Observe(some) {
				if got.Kvs[0].CreateRevision < revision {
					t.Errorf("after %d came %v", revision, got.Kvs[0])
				}
				revision = got.Kvs[0].CreateRevision
				seen++
			}
			cancel()
		}
	}()
	return counted
}

// Money is transferred between accounts. The sum does not change.
func transfers(t *testing.T, ctx context.Context, cluster *launcher.Cluster) {
	const accounts, workers = 5, 5
	client := connect(t, cluster.Endpoints()...)
	name := func(account int) string { return fmt.Sprintf("account/%d", account%accounts) }
	for account := 0; account < accounts; account++ {
		if _, err := client.Put(ctx, name(account), "100"); err != nil {
			t.Fatal(err)
		}
	}
	progress := killAmid(t, ctx, cluster, 100)
	var group sync.WaitGroup
	for worker := 0; worker < workers; worker++ {
		group.Add(1)
		go func() {
			defer group.Done()
			for n := 0; !progress.over(ctx); n++ {
				_, err := concurrency.NewSTM(client, func(stm concurrency.STM) error {
					from, to := name(worker+n), name(worker+2*n+1)
					if from == to {
						return nil
					}
					has, _ := strconv.Atoi(stm.Get(from))
					gets, _ := strconv.Atoi(stm.Get(to))
					stm.Put(from, strconv.Itoa(has-1))
					stm.Put(to, strconv.Itoa(gets+1))
					return nil
				}, concurrency.WithAbortContext(ctx))
				if err != nil {
					// A read may fail on a member that is behind, as in etcd. Or the outcome of the Txn may be
					// unknown. In both cases the Txn is applied completely or not at all.
					t.Logf("a transfer has failed: %v", err)
					time.Sleep(50 * time.Millisecond)
					continue
				}
				progress.done.Add(1)
			}
		}()
	}
	group.Wait()
	progress.check(t, ctx)
	sum := 0
	for account := 0; account < accounts; account++ {
		got, err := client.Get(ctx, name(account))
		if err != nil {
			t.Fatal(err)
		}
		value, _ := strconv.Atoi(string(got.Kvs[0].Value))
		sum += value
	}
	if sum != accounts*100 {
		t.Fatalf("%d of %d", sum, accounts*100)
	}
}
