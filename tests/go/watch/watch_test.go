// SPDX-License-Identifier: Apache-2.0

package watch

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"datum.dev/tests/launcher"
)

const (
	keys = 40
	// Everything that is older than this is deleted, by ten compactions per second.
	keptTime = 3 * time.Second
	// More events than fit into the buffers between the server and a client that does not read.
	beyondBuffers = 600
	stallers      = 6
	// After the last write, all watchers must receive all events within this time.
	patience = time.Minute
)

// run has the writers, watchers, compactions and kills of one cluster.
type run struct {
	t       *testing.T
	cluster *launcher.Cluster
	history *history
	// Closed after the last write. Watchers then end when they have all events.
	written chan struct{}
	// Ends when the watchers have no time left to receive the rest.
	waiting context.Context
	// The latest revision after the last write.
	target atomic.Int64
	acked  sync.Map // revision -> key and value
	count  atomic.Int64
	// No client has requested a compaction above this revision.
	compacted atomic.Int64

	mutex    sync.Mutex
	offences []string
	// Counts how often a slow watcher fell behind, and a compaction deleted events that it needed.
	fellBack int
}

func (r *run) offend(format string, values ...any) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.offences = append(r.offences, fmt.Sprintf(format, values...))
}

func keyOf(i int) string { return fmt.Sprintf("k/%02d", i) }

// write puts and deletes keys in transactions until the context ends.
func (r *run) write(ctx context.Context, number int) {
	client, err := launcher.Connect(r.cluster.Endpoints()...)
	if err != nil {
		r.offend("%v", err)
		return
	}
	defer client.Close()
	random := rand.New(rand.NewPCG(7, uint64(number)))
	for i := 0; ctx.Err() == nil; i++ {
		var operations []clientv3.Op
		first := random.IntN(keys)
		for j := 0; j <= random.IntN(3); j++ {
			key := keyOf((first + j) % keys)
			if random.IntN(4) == 0 {
				operations = append(operations, clientv3.OpDelete(key))
			} else {
				value := fmt.Sprintf("%d/%d/%0*d", number, i, random.IntN(900), 0)
				operations = append(operations, clientv3.OpPut(key, value))
			}
		}
		call, cancel := context.WithTimeout(ctx, 2*time.Second)
		answer, err := client.Txn(call).Then(operations...).Commit()
		cancel()
		if err != nil {
			continue
		}
		for j, operation := range operations {
			if operation.IsPut() {
				r.acked.Store(answer.Header.Revision, [2]string{string(operations[j].KeyBytes()), string(operations[j].ValueBytes())})
				r.count.Add(1)
				break
			}
		}
	}
}

// compact compacts the history ten times per second.
func (r *run) compact(ctx context.Context) {
	client, err := launcher.Connect(r.cluster.Endpoints()...)
	if err != nil {
		r.offend("%v", err)
		return
	}
	defer client.Close()
	type moment struct {
		at       time.Time
		revision int64
	}
	var kept []moment
	for ctx.Err() == nil {
		call, cancel := context.WithTimeout(ctx, time.Second)
		if got, err := client.Get(call, "k"); err == nil {
			// On a busy machine, all watchers that record the history can be behind.
			kept = append(kept, moment{time.Now(), min(got.Header.Revision, r.history.newest())})
		}
		for len(kept) > 1 && time.Since(kept[1].at) > keptTime {
			kept = kept[1:]
		}
		if len(kept) > 0 && time.Since(kept[0].at) > keptTime && kept[0].revision > r.compacted.Load() {
			r.compacted.Store(kept[0].revision) // before any member can know of the compaction
			_, _ = client.Compact(call, kept[0].revision)
		}
		cancel()
		select {
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// kill kills and restarts a random member, or in a large cluster every other time the leader.
func (r *run) kill(ctx context.Context) {
	for round := 0; ctx.Err() == nil; round++ {
		select {
		case <-ctx.Done():
			return
		case <-time.After(3 * time.Second):
		}
		member := r.cluster.Members[rand.IntN(len(r.cluster.Members))]
		if len(r.cluster.Members) > 3 && round%2 == 0 {
			if leader, err := r.cluster.Leader(ctx); err == nil {
				member = leader
			}
		}
		if err := member.Kill9(); err != nil {
			r.t.Error(err)
		}
		time.Sleep(500 * time.Millisecond)
		if err := member.Restart(); err != nil {
			r.t.Error(err)
		}
	}
}

// watch runs one watcher, over streams to all members in turn, until it has all events.
func (r *run) watch(w *watcher, member int, pause time.Duration, each func(*etcdserverpb.WatchResponse)) {
	for !r.done(w) {
		if r.waiting.Err() != nil {
			w.offend("was told nothing from %d on, %v after the last write at %d", w.next, patience, r.target.Load())
			return
		}
		target := r.cluster.Members[member%len(r.cluster.Members)]
		member++
		connection, err := grpc.NewClient(target.Endpoint(),
			grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithInitialWindowSize(64<<10), grpc.WithInitialConnWindowSize(64<<10))
		if err != nil {
			r.offend("%v", err)
			return
		}
		r.follow(w, etcdserverpb.NewWatchClient(connection), pause, each)
		connection.Close()
		w.resume()
		time.Sleep(50 * time.Millisecond)
	}
}

func (r *run) done(w *watcher) bool {
	select {
	case <-r.written:
		return w.started && w.next > r.target.Load()
	default:
		return false
	}
}

func (r *run) follow(w *watcher, service etcdserverpb.WatchClient, pause time.Duration, each func(*etcdserverpb.WatchResponse)) {
	ctx, cancel := context.WithTimeout(r.waiting, 20*time.Second)
	defer cancel()
	stream, err := service.Watch(ctx)
	if err != nil {
		return
	}
	request := proto.Clone(w.request).(*etcdserverpb.WatchCreateRequest)
	if w.started {
		request.StartRevision = w.next
	}
	create := &etcdserverpb.WatchRequest_CreateRequest{CreateRequest: request}
	if err := stream.Send(&etcdserverpb.WatchRequest{RequestUnion: create}); err != nil {
		return
	}
	// Asks for progress notifications, as Kubernetes does.
	go func() {
		for ctx.Err() == nil {
			ask := &etcdserverpb.WatchRequest_ProgressRequest{ProgressRequest: &etcdserverpb.WatchProgressRequest{}}
			if stream.Send(&etcdserverpb.WatchRequest{RequestUnion: ask}) != nil {
				return
			}
			time.Sleep(100 * time.Millisecond)
		}
	}()
	for !r.done(w) {
		response, err := stream.Recv()
		if err != nil {
			return
		}
		if !w.take(response, r.compacted.Load()) {
			return
		}
		if each != nil {
			each(response)
		}
		time.Sleep(time.Duration(rand.Int64N(int64(pause) + 1)))
	}
}

// remember adds all events of a watcher to the history.
func (r *run) remember(member int) *watcher {
	w := &watcher{request: &etcdserverpb.WatchCreateRequest{Key: []byte("k"), RangeEnd: []byte("l"), StartRevision: 1, PrevKv: true}}
	r.watch(w, member, 0, func(response *etcdserverpb.WatchResponse) {
		for at := 0; at < len(response.Events); {
			end := at
			for end < len(response.Events) && response.Events[end].Kv.ModRevision == response.Events[at].Kv.ModRevision {
				end++
			}
			if err := r.history.add(response.Events[at:end]); err != nil {
				r.offend("%v", err)
			}
			at = end
		}
	})
	return w
}

// stall runs a watcher that stops reading when it has all events. It continues when compactions
// have deleted events that it needs.
func (r *run) stall(ctx context.Context, w *watcher, member int) {
	r.watch(w, member, 0, func(response *etcdserverpb.WatchResponse) {
		if !w.level || len(response.Events) > 0 {
			return
		}
		for ctx.Err() == nil && r.compacted.Load() < w.next+beyondBuffers {
			time.Sleep(20 * time.Millisecond)
		}
	})
}

func someRequest(random *rand.Rand) *etcdserverpb.WatchCreateRequest {
	request := &etcdserverpb.WatchCreateRequest{
		Key:            []byte(keyOf(random.IntN(keys))),
		PrevKv:         random.IntN(2) == 0,
		Fragment:       random.IntN(3) == 0,
		ProgressNotify: random.IntN(2) == 0,
	}
	switch random.IntN(3) {
	case 0:
		request.RangeEnd = []byte("k0")
	case 1:
		request.RangeEnd = []byte{0}
	}
	if random.IntN(4) == 0 {
		request.Filters = append(request.Filters, etcdserverpb.WatchCreateRequest_NOPUT)
	} else if random.IntN(4) == 0 {
		request.Filters = append(request.Filters, etcdserverpb.WatchCreateRequest_NODELETE)
	}
	return request
}

// writeBacklog writes more than the server reads in one step. So the watchers that start at the first
// revision catch up in several steps, however slow the writers are on a busy machine.
func writeBacklog(t *testing.T, cluster *launcher.Cluster) {
	t.Helper()
	client, err := launcher.Connect(cluster.Endpoints()...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for i := range 2 * keys {
		if _, err := client.Put(ctx, keyOf(i%keys), fmt.Sprintf("%0*d", 32<<10, i)); err != nil {
			t.Fatal(err)
		}
	}
}

// check runs everything, and returns the offences.
func check(t *testing.T, cluster *launcher.Cluster, duration time.Duration, faults bool) *run {
	t.Helper()
	writeBacklog(t, cluster)
	waiting, giveUp := context.WithCancel(context.Background())
	defer giveUp()
	r := &run{t: t, cluster: cluster, history: newHistory(), written: make(chan struct{}), waiting: waiting}
	ctx, stop := context.WithTimeout(context.Background(), duration)
	defer stop()
	var writers, others, watching sync.WaitGroup
	start := func(group *sync.WaitGroup, what func()) {
		group.Add(1)
		go func() { defer group.Done(); what() }()
	}
	var watchers []*watcher
	for i := range cluster.Members {
		start(&watching, func() {
			w := r.remember(i)
			r.mutex.Lock()
			defer r.mutex.Unlock()
			r.offences = append(r.offences, w.offences...)
			if len(w.gaps) > 0 {
				t.Logf("a compaction deleted events that a watcher of all keys needed: %v", w.gaps)
			}
		})
	}
	random := rand.New(rand.NewPCG(1, 2))
	for i := 0; i < 30; i++ {
		w := &watcher{request: someRequest(random)}
		watchers = append(watchers, w)
		pause := time.Duration(0)
		if i%3 == 0 {
			pause = 30 * time.Millisecond
		}
		delay := time.Duration(random.Int64N(int64(duration) / 2))
		start(&watching, func() {
			time.Sleep(delay)
			r.watch(w, i, pause, nil)
		})
	}
	for i := 0; i < stallers; i++ {
		w := &watcher{request: &etcdserverpb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, PrevKv: true}}
		watchers = append(watchers, w)
		start(&watching, func() { r.stall(ctx, w, i) })
	}
	for i := 0; i < 4; i++ {
		start(&writers, func() { r.write(ctx, i) })
	}
	start(&others, func() { r.compact(ctx) })
	if faults {
		start(&others, func() { r.kill(ctx) })
	}
	writers.Wait()
	others.Wait()
	r.target.Store(newestRevision(t, cluster))
	close(r.written)
	defer time.AfterFunc(patience, giveUp).Stop()
	watching.Wait()
	// A write that has timed out can still commit after the last one, and a watcher may have seen it.
	r.target.Store(newestRevision(t, cluster))
	last := r.remember(0)
	r.offences = append(r.offences, last.offences...)
	resumes, events, gaps := 0, 0, 0
	for i, w := range watchers {
		w.finish(r.history)
		for _, offence := range w.offences {
			r.offend("watcher %d (%v): %s", i, w.request, offence)
		}
		resumes, events, gaps = resumes+w.resumes, events+len(w.seen), gaps+len(w.gaps)
		r.fellBack += w.fellBack
	}
	r.checkAcknowledged()
	t.Logf("%d revisions, %d acknowledged, %d watchers, %d resumes, %d events, %d compacted on the way, "+
		"%d of them when they had been level on that stream",
		len(r.history.events), r.count.Load(), len(watchers), resumes, events, gaps, r.fellBack)
	return r
}

func (r *run) checkAcknowledged() {
	r.acked.Range(func(revision, put any) bool {
		wanted := put.([2]string)
		for _, event := range r.history.events[revision.(int64)] {
			if string(event.Kv.Key) == wanted[0] && string(event.Kv.Value) == wanted[1] {
				return true
			}
		}
		r.offend("the put of %s at %d was acknowledged, and nobody heard of it", wanted[0], revision)
		return true
	})
}

func newestRevision(t *testing.T, cluster *launcher.Cluster) int64 {
	t.Helper()
	client, err := launcher.Connect(cluster.Endpoints()...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	got, err := client.Put(ctx, "k/99", "the end")
	if err != nil {
		t.Fatal(err)
	}
	return got.Header.Revision
}

func duration() time.Duration {
	if seconds, err := time.ParseDuration(os.Getenv("DATUM_WATCH_SECONDS") + "s"); err == nil {
		return seconds
	}
	return 25 * time.Second
}

// With small buffers, slow watchers fall behind and must catch up from disk.
const smallBuffers = "--watch-stream-bytes=65536"

func TestWatchersReceiveAllEvents(t *testing.T) {
	r := check(t, launcher.ForTest(t, 3, smallBuffers), duration(), true)
	for _, offence := range r.offences {
		t.Error(offence)
	}
	if r.count.Load() < 200 {
		t.Errorf("only %d acknowledged writes: that is too few for a test", r.count.Load())
	}
	if r.fellBack == 0 {
		t.Error("no slow watcher lost events to a compaction, so this case was not tested")
	}
}

// The checker must find bugs that are planted in the server of DATUM_SERVER_WITH_CANARIES.
func TestPlantedBugsAreFound(t *testing.T) {
	binary := os.Getenv("DATUM_SERVER_WITH_CANARIES")
	if binary == "" {
		t.Fatal("DATUM_SERVER_WITH_CANARIES is not set: it must name the server with planted bugs")
	}
	for _, bug := range []string{
		"watch-event-dropped-at-switch", "watch-event-twice", "watch-revision-split", "watch-progress-ahead",
		"watch-previous-left-out",
	} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel() // a watcher that misses an event waits for a minute
			place := launcher.Place{Environment: []string{"DATUM_PLANTED=" + bug}}
			// Some bugs show only if a watcher is far behind. A busy machine needs longer for that.
			for length := 8 * time.Second; length <= 32*time.Second; length *= 2 {
				cluster, err := launcher.StartWith(launcher.Options{Members: 1, Binary: binary,
					Places: []launcher.Place{place}, Flags: []string{smallBuffers}})
				if err != nil {
					t.Fatal(err)
				}
				defer cluster.End(t)
				if r := check(t, cluster, length, false); len(r.offences) > 0 {
					t.Logf("found %d times; the first time: %s", len(r.offences), r.offences[0])
					return
				}
			}
			t.Fatal("not found")
		})
	}
}
