// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"maps"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"
)

type keyValues map[string]*mvccpb.KeyValue

// list reads a prefix and the revision of the store.
func list(ctx context.Context, etcd *clientv3.Client, prefix string) (keyValues, int64, error) {
	response, err := etcd.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, 0, err
	}
	held := keyValues{}
	for _, kv := range response.Kvs {
		held[string(kv.Key)] = kv
	}
	return held, response.Header.Revision, nil
}

// mirror is a copy of the keys of all workloads, which a watch keeps current.
type mirror struct {
	keys     keyValues // nil until they are listed
	revision int64
}

// watchers must get each revision once and whole, on whichever member they continue.
func watchers() workload {
	w := workload{name: "watchers"}
	for _, options := range [][]clientv3.OpOption{{}, {}, {clientv3.WithFragment()}, {clientv3.WithPrevKV()}} {
		m := &mirror{}
		w.clients = append(w.clients, func(ctx context.Context, via *session) error {
			return m.follow(ctx, via.etcd, options)
		})
	}
	return w
}

// follow watches for a while, and at least up to the present. It then compares the copy.
func (m *mirror) follow(ctx context.Context, etcd *clientv3.Client, options []clientv3.OpOption) (err error) {
	if m.keys == nil {
		if m.keys, m.revision, err = list(ctx, etcd, "/"); err != nil {
			return err
		}
	}
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	responses := etcd.Watch(watching, "/", append(options, clientv3.WithPrefix(), clientv3.WithRev(m.revision+1))...)
	// etcd's client keeps the events meanwhile.
	time.Sleep(1500 * time.Millisecond)
	present, revision, err := list(ctx, etcd, "/")
	if err != nil {
		return err
	}
	for m.revision < revision {
		response, open := <-responses
		if response.CompactRevision != 0 {
			m.keys = nil
		}
		if !open || response.Canceled {
			return errors.Join(errors.New("the watch has ended"), response.Err(), ctx.Err())
		}
		if err := m.apply(response.Events, revision); err != nil {
			m.keys = nil
			return err
		}
	}
	if !maps.EqualFunc(m.keys, present, func(a, b *mvccpb.KeyValue) bool { return proto.Equal(a, b) }) {
		m.keys = nil
		return wrong("the events up to revision %d give other keys than a read", revision)
	}
	return nil
}

// apply takes the events of one response, up to the revision `through`.
func (m *mirror) apply(events []*clientv3.Event, through int64) error {
	for i, event := range events {
		key, revision := string(event.Kv.Key), event.Kv.ModRevision
		if m.revision == through && revision > through {
			break
		}
		if revision != m.revision+1 && (i == 0 || revision != m.revision) {
			return wrong("an event of revision %d follows revision %d", revision, m.revision)
		}
		// A compaction may have taken the previous value.
		if event.PrevKv != nil && !proto.Equal(event.PrevKv, m.keys[key]) {
			return wrong("%s has another previous value at revision %d", key, revision)
		}
		m.revision, m.keys[key] = revision, event.Kv
		if event.Type == mvccpb.DELETE {
			delete(m.keys, key)
		}
	}
	return nil
}
