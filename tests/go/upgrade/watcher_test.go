// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"sort"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// watcher collects all events of the load from one member, through all its restarts.
type watcher struct {
	member string
	mutex  sync.Mutex
	events []*clientv3.Event
}

func (w *watcher) run(ctx context.Context, t *testing.T, client *clientv3.Client) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		for response := range client.Watch(ctx, loadPrefix, clientv3.WithPrefix(),
			clientv3.WithRev(w.revision()+1)) {
			if response.CompactRevision != 0 {
				t.Errorf("%s reports a compaction at %d that nobody asked for", w.member,
					response.CompactRevision)
				return
			}
			if len(response.Events) > 0 && response.Events[0].Kv.ModRevision <= w.revision() {
				t.Errorf("%s sends %v after revision %d", w.member, response.Events[0],
					w.revision())
				return
			}
			w.mutex.Lock()
			w.events = append(w.events, response.Events...)
			w.mutex.Unlock()
		}
	}
}

// revision returns the revision of the last event.
func (w *watcher) revision() int64 {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if len(w.events) == 0 {
		return 0
	}
	return w.events[len(w.events)-1].Kv.ModRevision
}

func (w *watcher) upTo(revision int64) []*clientv3.Event {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.events[:sort.Search(len(w.events), func(i int) bool {
		return w.events[i].Kv.ModRevision > revision
	})]
}

// keysAt returns the keys that the events up to this revision leave.
func (w *watcher) keysAt(revision int64) map[string]*mvccpb.KeyValue {
	keys := map[string]*mvccpb.KeyValue{}
	for _, event := range w.upTo(revision) {
		if event.Type == mvccpb.DELETE {
			delete(keys, string(event.Kv.Key))
		} else {
			keys[string(event.Kv.Key)] = event.Kv
		}
	}
	return keys
}
