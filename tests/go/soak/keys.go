// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/linearizability"
)

// registers reads and writes a few keys from several clients. The history must be linearizable.
func registers() workload {
	const prefix, clients, keysOfARound = "/register/", 6, 4
	recorder := linearizability.NewRecorder()
	keys, round := make([]string, keysOfARound), 0
	w := workload{name: "registers", pause: 10 * time.Millisecond}
	w.begin = func(ctx context.Context, c *cluster) error {
		round++
		for i := range keys {
			keys[i] = fmt.Sprint(prefix, round, "/", i)
		}
		return errorOf(c.etcd.Delete(ctx, prefix, clientv3.WithPrefix()))
	}
	for number := range clients {
		var client *linearizability.Client
		var last *session
		w.clients = append(w.clients, func(ctx context.Context, via *session) error {
			if via != last {
				client, last = recorder.Client(number, via.etcd, rand.Uint64(), patience()), via
			}
			if done := client.Step(ctx, keys); done.Outcome != linearizability.Ok {
				return errors.New(done.String())
			}
			return nil
		})
	}
	w.check = func(ctx context.Context, c *cluster) error {
		reader := recorder.Client(clients, c.etcd, 0, patience())
		for _, key := range keys {
			reader.Do(ctx, linearizability.Operation{Op: linearizability.Get, Key: key})
		}
		if verdict := linearizability.Check(recorder.Take(), patience()); !verdict.Good() {
			return wrong("%q; undecided: %q", verdict.Violations, verdict.Undecided)
		}
		return nil
	}
	return w
}

// ledger writes each key once. An acknowledged one must stay for several rounds.
func ledger() workload {
	const prefix, kept = "/ledger/", 3000
	var acknowledged []string
	written := 0
	write := func(ctx context.Context, via *session) error {
		written++
		key := fmt.Sprintf("%s%09d", prefix, written)
		_, err := via.etcd.Put(ctx, key, key)
		if err == nil {
			acknowledged = append(acknowledged, key)
		}
		return err
	}
	check := func(ctx context.Context, c *cluster) error {
		held, _, err := list(ctx, c.etcd, prefix)
		if err != nil {
			return err
		}
		for _, key := range acknowledged {
			if string(held[key].GetValue()) != key {
				return wrong("the acknowledged write of %s is lost", key)
			}
		}
		acknowledged = acknowledged[max(0, len(acknowledged)-kept):]
		return errorOf(c.etcd.Delete(ctx, prefix, clientv3.WithRange(acknowledged[0])))
	}
	return workload{name: "ledger", clients: []step{write}, pause: 5 * time.Millisecond, check: check}
}

// compactions keeps some seconds of history. Unlike --auto-compaction, it rests during the checks.
func compactions() workload {
	var revisions []int64
	compact := func(ctx context.Context, via *session) error {
		newest, err := via.etcd.Get(ctx, "/")
		if err != nil {
			return err
		}
		if revisions = append(revisions, newest.Header.Revision); len(revisions) <= 3 {
			return nil
		}
		_, err = via.admin.Compact(ctx, revisions[0])
		revisions = revisions[1:]
		if errors.Is(err, rpctypes.ErrCompacted) {
			return nil // historyLimit compacts too
		}
		return err
	}
	return workload{name: "compactions", clients: []step{compact}, pause: time.Second}
}

// rights reads a key to which the user has no right.
func rights() workload {
	read := func(ctx context.Context, via *session) error {
		_, err := via.etcd.Get(ctx, "secret", clientv3.WithSerializable())
		if err == nil {
			return wrong("%s may read the secret", appUser)
		}
		if errors.Is(err, rpctypes.ErrPermissionDenied) {
			return nil
		}
		return err
	}
	return workload{name: "rights", clients: []step{read, read, read}, pause: 100 * time.Millisecond}
}
