// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const versionsRetained = 10

// folder is a set of keys that one Apply writes. The number of a release is their version.
type folder struct {
	prefix           string
	keys, valueBytes int
	pause            time.Duration
	versions         int64 // that its history must have
}

var (
	retainedFolder = folder{"/retained/", 8, 2000, 200 * time.Millisecond, versionsRetained}
	// It has no rule. Each release is a large revision for the watchers.
	largeFolder = folder{"/large/", 45, 100_000, 2 * time.Second, 0}
)

func (f folder) key(i int) []byte { return fmt.Append(nil, f.prefix, i) }

// value does not compress.
func (f folder) value(key []byte, release int64) []byte {
	value := make([]byte, f.valueBytes)
	_, _ = rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, key, release))).Read(value)
	return value
}

func messageOf(release int64) string { return fmt.Sprint("release ", release) }

// current returns the release and its revision. It is wrong unless all keys have that release.
func (f folder) current(ctx context.Context, etcd *clientv3.Client, atLeast int64) (release, revision int64, err error) {
	held, _, err := list(ctx, etcd, f.prefix)
	if err != nil {
		return 0, 0, err
	}
	first := held[string(f.key(0))]
	release, revision = first.GetVersion(), first.GetModRevision()
	if release < atLeast {
		return 0, 0, wrong("read release %d after release %d was acknowledged", release, atLeast)
	}
	for i := 0; i < f.keys && len(held) > 0; i++ {
		kv := held[string(f.key(i))]
		if kv.GetModRevision() != revision || !bytes.Equal(kv.GetValue(), f.value(f.key(i), release)) {
			return 0, 0, wrong("%s is not of release %d", f.key(i), release)
		}
	}
	return release, revision, nil
}

func (f folder) checkHistory(ctx context.Context, c *cluster, newest int64) error {
	var history struct {
		Compacted int64 `json:"compact_revision,string"`
		Changes   []struct {
			Revision int64 `json:"mod_revision,string"`
			Value    []byte
			Message  string
			User     string `json:"written_by"`
			Time     int64  `json:"written_at_ms,string"`
		}
	}
	key := f.key(rand.IntN(f.keys))
	err := c.root.Call(ctx, "/datum/v1/history",
		object{"key": key, "with_values": true, "limit": versionsRetained}, &history)
	if err != nil {
		return err
	}
	if wanted := min(f.versions, newest); int64(len(history.Changes)) < wanted {
		return wrong("the history of %s has %d of %d versions", key, len(history.Changes), wanted)
	}
	for i, change := range history.Changes {
		release := newest - int64(i)
		// Without a rule, a compaction takes the message.
		hasMessage := f.versions > 0 || change.Revision > history.Compacted
		if !bytes.Equal(change.Value, f.value(key, release)) || hasMessage && change.Message != messageOf(release) ||
			change.User != appUser || change.Time == 0 {
			return wrong("release %d of %s has changed in its history: %q by %q at %d", release, key,
				change.Message, change.User, change.Time)
		}
	}
	return nil
}

// releases applies the folder again and again. Each release must be whole, and be in the history.
func releases(f folder) workload {
	var acknowledged int64
	apply := func(ctx context.Context, via *session) error {
		release, revision, err := f.current(ctx, via.etcd, acknowledged)
		if err != nil {
			return err
		}
		release++
		var edits []object
		for i := range f.keys {
			edits = append(edits, object{"key": f.key(i), "value": f.value(f.key(i), release), "mod_revision": revision})
		}
		err = via.gateway.Call(ctx, "/datum/v1/apply", object{"edits": edits, "message": messageOf(release)}, nil)
		if err == nil {
			acknowledged = release
		}
		return err
	}
	check := func(ctx context.Context, c *cluster) error {
		release, _, err := f.current(ctx, c.etcd, acknowledged)
		if err != nil {
			return err
		}
		return f.checkHistory(ctx, c, release)
	}
	return workload{name: "releases of " + f.prefix, clients: []step{apply}, pause: f.pause, check: check}
}
