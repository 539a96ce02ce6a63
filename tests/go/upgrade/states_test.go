// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"fmt"
	"slices"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"
)

// checkStates compares each member's keys, history and counts with what the watchers have received.
// The load must be idle.
func (l *load) checkStates() {
	l.Helper()
	revision := l.settle()
	events := l.watchers[0].upTo(revision)
	for _, watcher := range l.watchers[1:] {
		if !slices.EqualFunc(events, watcher.upTo(revision), func(a, b *clientv3.Event) bool {
			return a.Type == b.Type && proto.Equal(a.Kv, b.Kv)
		}) {
			l.Fatalf("the watchers of %s and %s differ", l.watchers[0].member, watcher.member)
		}
	}
	for _, at := range []int64{max(1, l.compacted.Load()), revision} {
		want := l.watchers[0].keysAt(at)
		for _, member := range l.Members {
			got, err := l.root[member].Get(l.ctx, loadPrefix, clientv3.WithPrefix(),
				clientv3.WithRev(at))
			must.Succeed(l, err)
			if len(got.Kvs) != len(want) || got.Count != int64(len(want)) {
				l.Fatalf("%s has %d keys at revision %d and counts %d, but the events leave %d",
					member.Name, len(got.Kvs), at, got.Count, len(want))
			}
			for _, kv := range got.Kvs {
				if !proto.Equal(kv, want[string(kv.Key)]) {
					l.Fatalf("%s has %v at revision %d, but the events leave %v", member.Name, kv,
						at, want[string(kv.Key)])
				}
			}
		}
	}
	for _, member := range l.Members {
		l.checkCounts(member, revision)
	}
	l.equalHashes()
}

// settle waits until the short leases have expired, and all watchers have all events.
func (l *load) settle() int64 {
	l.Helper()
	root := l.root[l.Member(0)]
	must.Recover(l, "leases expire", func(ctx context.Context) error {
		left, err := root.Get(ctx, loadPrefix+"leased/", clientv3.WithPrefix())
		if err == nil && left.Count > 0 {
			err = fmt.Errorf("%d keys are left, such as %v", left.Count, left.Kvs[0])
		}
		return err
	})
	last, err := root.Put(l.ctx, loadPrefix+"last", "")
	must.Succeed(l, err)
	must.Eventually(l, "watchers catch up", func(context.Context) error {
		for _, watcher := range l.watchers {
			if at := watcher.revision(); at < last.Header.Revision {
				return must.NotYet("%s is at %d of %d", watcher.member, at, last.Header.Revision)
			}
		}
		return nil
	})
	return last.Header.Revision
}

func (l *load) checkCounts(member *launcher.Member, revision int64) {
	l.Helper()
	want := release.Limit{Name: "load", Prefix: loadPrefix, KeysMax: loadKeysMax}
	for key, kv := range l.watchers[0].keysAt(revision) {
		want.Keys++
		want.Bytes += uint64(len(key) + len(kv.Value))
	}
	limits, err := release.Limits(l.ctx, l.root[member])
	must.Succeed(l, err)
	if !slices.Contains(limits, want) {
		l.Fatalf("%s has the limits %+v, without %+v", member.Name, limits, want)
	}
}

// equalHashes compares HashKV of all members. No client may write or compact meanwhile.
func (m *mixed) equalHashes() {
	m.Helper()
	hashes := map[string][]string{}
	for _, member := range m.Members {
		now, err := m.root[member].Get(m.ctx, "any") // waits until the member has caught up
		must.Succeed(m, err)
		hash, err := m.root[member].HashKV(m.ctx, member.Endpoint(), now.Header.Revision)
		must.Succeed(m, err)
		text := fmt.Sprintf("%x at %d, compacted at %d", hash.Hash, now.Header.Revision,
			hash.CompactRevision)
		hashes[text] = append(hashes[text], member.Name)
	}
	if len(hashes) != 1 {
		m.Fatalf("HashKV differs: %v", hashes)
	}
}
