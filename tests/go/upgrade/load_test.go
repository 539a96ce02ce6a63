// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"datum.dev/tests/linearizability"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// All keys of the load have this prefix. It is watched, and a limit counts its keys.
	loadPrefix = "load/"
	patience   = 5 * time.Second
)

// load has clients on every member. They go on while members stop and start.
type load struct {
	*mixed
	recorder *linearizability.Recorder
	watchers []*watcher
	// Each request holds it for reading, so Lock waits for them and makes the cluster idle.
	busy        sync.RWMutex
	compacted   atomic.Int64
	compactions atomic.Int64
	// The keys of leases that were granted and not renewed.
	abandoned atomic.Int64

	running context.Context
	cancel  context.CancelFunc
	group   sync.WaitGroup
}

func startLoad(m *mixed) *load {
	l := &load{mixed: m, recorder: linearizability.NewRecorder()}
	l.running, l.cancel = context.WithCancel(m.ctx)
	var shared []string
	for i := range 16 {
		shared = append(shared, fmt.Sprintf("%sshared/%d", loadPrefix, i))
	}
	var clients []*clientv3.Client
	for _, member := range m.Members {
		clients = append(clients, m.connect("app", member))
		l.watchers = append(l.watchers, &watcher{member: member.Name})
	}
	anyMember := m.connect("root", m.Members...)
	m.Cleanup(l.stop) // before the clients are closed
	for i, client := range clients {
		l.group.Go(func() { l.watchers[i].run(l.running, l.T, client) })
		for j := range 4 {
			number := 10*i + j
			recorded := l.recorder.Client(number, client, 1, patience)
			l.repeat(time.Millisecond, func(ctx context.Context, _ int) bool {
				return recorded.Step(ctx, shared).Outcome == linearizability.Ok
			})
		}
		// These keys are written once, so no later write hides the loss of one.
		once := l.recorder.Client(10*i+9, client, 1, patience)
		l.repeat(5*time.Millisecond, func(ctx context.Context, round int) bool {
			key := fmt.Sprintf("%sonce/%d/%d", loadPrefix, i, round)
			put := linearizability.Operation{Op: linearizability.Put, Key: key, Value: key}
			return once.Do(ctx, put).Outcome == linearizability.Ok
		})
		// From format 3 on, these values are stored apart, and the earlier ones are migrated.
		l.repeat(50*time.Millisecond, func(ctx context.Context, round int) bool {
			key := fmt.Sprintf("%slarge/%d/%d", loadPrefix, i, round*round%101)
			_, err := client.Put(ctx, key, fmt.Sprintf("%2000d", round))
			return err == nil
		})
		l.repeat(100*time.Millisecond, func(ctx context.Context, round int) bool {
			return l.useLease(ctx, client, round) == nil
		})
	}
	l.repeat(time.Second, func(ctx context.Context, _ int) bool {
		return l.compact(ctx, anyMember) == nil
	})
	return l
}

// repeat runs the step until the load stops. It pauses longer after a step that has failed.
func (l *load) repeat(pause time.Duration, step func(ctx context.Context, round int) bool) {
	l.group.Go(func() {
		for round := 0; l.running.Err() == nil; round++ {
			l.busy.RLock()
			ctx, cancel := context.WithTimeout(l.running, patience)
			done := step(ctx, round)
			cancel()
			l.busy.RUnlock()
			time.Sleep(pause)
			if !done {
				time.Sleep(200 * time.Millisecond)
			}
		}
	})
}

// useLease gives two keys a lease in one Txn. It then revokes the lease, or deletes the keys as a
// range, or leaves them to expire.
func (l *load) useLease(ctx context.Context, client *clientv3.Client, round int) error {
	lease, err := client.Grant(ctx, 1)
	if err != nil {
		return err
	}
	prefix := fmt.Sprintf("%sleased/%x/", loadPrefix, lease.ID)
	_, err = client.Txn(ctx).Then(clientv3.OpPut(prefix+"a", "1", clientv3.WithLease(lease.ID)),
		clientv3.OpPut(prefix+"b", "2", clientv3.WithLease(lease.ID))).Commit()
	if err != nil {
		return err
	}
	switch round % 3 {
	case 0:
		_, err = client.Revoke(ctx, lease.ID)
	case 1:
		_, err = client.Delete(ctx, prefix, clientv3.WithPrefix())
	default:
		l.abandoned.Add(2)
	}
	return err
}

// compact stays behind the slowest watcher, so that every watcher must receive every event.
func (l *load) compact(ctx context.Context, root *clientv3.Client) error {
	revision := l.watchers[0].revision()
	for _, watcher := range l.watchers {
		revision = min(revision, watcher.revision())
	}
	if revision -= 500 + rand.Int64N(500); revision <= l.compacted.Load() {
		return nil
	}
	l.compacted.Store(revision)
	_, err := root.Compact(ctx, revision)
	if err == nil {
		l.compactions.Add(1)
	}
	return err
}

func (l *load) whileIdle(work func()) {
	l.busy.Lock()
	defer l.busy.Unlock()
	work()
}

func (l *load) stop() {
	l.cancel()
	l.group.Wait()
}

// checkHistory checks all responses to the clients. The load must have stopped.
func (l *load) checkHistory() {
	history := l.recorder.Take()
	verdict := linearizability.Check(history, time.Minute)
	if !verdict.Good() {
		l.Errorf("not linearizable: %v; undecided: %v", verdict.Violations, verdict.Undecided)
	}
	// checkStates has compared the watchers with each other, and with each member's keys.
	events := map[string]string{}
	for _, event := range l.watchers[0].upTo(l.watchers[0].revision()) {
		events[fmt.Sprint(event.Kv.ModRevision, string(event.Kv.Key))] = string(event.Kv.Value)
	}
	acknowledged := map[string]int{}
	for _, operation := range history {
		if operation.Outcome != linearizability.Ok {
			continue
		}
		acknowledged[operation.Op]++
		value, found := events[fmt.Sprint(operation.Revision, operation.Key)]
		if operation.Writes() && (!found || value != operation.Value) {
			l.Fatalf("an acknowledged write is lost: %v", &operation)
		}
	}
	l.Logf("%d operations, acknowledged: %v; %d events, %d compactions, %d keys left to expire",
		len(history), acknowledged, len(events), l.compactions.Load(), l.abandoned.Load())
	if len(acknowledged) < 4 || l.compactions.Load() == 0 || l.abandoned.Load() == 0 {
		l.Error("a part of the load has never succeeded")
	}
}
