// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	keysLimited, keysMax            = "/few/", 8
	historyLimited, historyBytesMax = "/small/", 50_000
)

var limits = []object{
	{"name": "keys", "user": appUser, "prefix": []byte(keysLimited), "keys_max": keysMax},
	{"name": "history", "prefix": []byte(historyLimited), "bytes_max": historyBytesMax},
	{"name": "rate", "user": appUser, "requests_per_second": 100_000},
}

func isRefusedBy(limit string, err error) bool {
	return err != nil && strings.Contains(err.Error(), fmt.Sprintf("datum: limit %q", limit))
}

// keyLimit tries to have more keys than the limit allows. The count of the limit must be exact.
func keyLimit() workload {
	write := func(ctx context.Context, via *session) error {
		key := fmt.Sprint(keysLimited, rand.IntN(2*keysMax))
		if rand.IntN(4) == 0 {
			return errorOf(via.etcd.Delete(ctx, key))
		}
		if _, err := via.etcd.Put(ctx, key, "v"); !isRefusedBy("keys", err) {
			return err
		}
		return nil
	}
	check := func(ctx context.Context, c *cluster) error {
		var listed struct {
			Limits []struct {
				Limit struct{ Name string }
				Keys  int `json:",string"`
			}
		}
		held, _, err := list(ctx, c.etcd, keysLimited)
		if err := errors.Join(err, c.root.Call(ctx, "/datum/v1/limits/list", object{}, &listed)); err != nil {
			return err
		}
		for _, each := range listed.Limits {
			if each.Limit.Name == "keys" && each.Keys == len(held) && len(held) <= keysMax {
				return nil
			}
		}
		return wrong("%s has %d keys of at most %d, and the limits are %v", keysLimited, len(held), keysMax, listed.Limits)
	}
	return workload{name: "limit of keys", clients: []step{write, write}, pause: 30 * time.Millisecond, check: check}
}

// historyLimit fills a limit of bytes with the retained versions of one key, and purges them. It
// compacts everything, so it runs before the load.
func historyLimit() workload {
	const key, fitting = historyLimited + "key", 3
	fill := func(ctx context.Context, c *cluster) error {
		accepted := 0
		for ; accepted < versionsRetained; accepted++ {
			put, err := c.etcd.Put(ctx, key, strings.Repeat("v", historyBytesMax/(fitting+1)+accepted))
			if isRefusedBy("history", err) {
				break
			}
			if err != nil {
				return err
			}
			if err := c.compact(ctx, put.Header.Revision); err != nil {
				return err
			}
		}
		if accepted < fitting || accepted == versionsRetained {
			return wrong("a limit with room for %d versions has taken %d", fitting, accepted)
		}
		deleted, err := c.etcd.Delete(ctx, key)
		if err != nil {
			return err
		}
		return errors.Join(c.compact(ctx, deleted.Header.Revision),
			c.root.Call(ctx, "/datum/v1/retention/purge", object{"key": []byte(key)}, nil))
	}
	return workload{name: "limit of history", begin: fill}
}

func (c *cluster) compact(ctx context.Context, revision int64) error {
	return errorOf(c.sessions[0].admin.Compact(ctx, revision, clientv3.WithCompactPhysical()))
}
