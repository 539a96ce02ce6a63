// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
)

// changer makes random changes of each kind. A cluster must accept them all.
type changer struct {
	t      *testing.T
	random *rand.Rand
	server launcher.Gateway

	count     int // gives new names
	compacted int64
	leases    []int
	users     []string
}

func (c *changer) send(path string, request object) {
	c.t.Helper()
	call[object](c.t, c.server, path, request)
}

func (c *changer) prefix() []byte { return fmt.Appendf(nil, "/%d/", c.random.IntN(3)) }

func (c *changer) key() []byte { return fmt.Append(c.prefix(), c.random.IntN(8)) }

// Values above 1 KiB are stored in another way.
func (c *changer) value() []byte {
	return []byte(strings.Repeat(fmt.Sprint(c.random.Int32()), 1<<c.random.IntN(10)-1))
}

// changeAll makes each kind of change that the format has, in random order.
func (c *changer) changeAll(isRaised bool) {
	kinds := []func(){c.put, c.put, c.deleteRange, c.txn, c.replaceLease, c.replaceUser, c.setLimit}
	if isRaised {
		kinds = append(kinds, c.setRule, c.apply, c.setPolicy)
	}
	if c.random.IntN(2) == 0 {
		kinds = append(kinds, c.compact)
	}
	for _, i := range c.random.Perm(len(kinds)) {
		c.count++
		kinds[i]()
	}
}

func (c *changer) put() { c.send("/v3/kv/put", object{"key": c.key(), "value": c.value()}) }

func (c *changer) deleteRange() {
	prefix := string(c.prefix())
	c.send("/v3/kv/deleterange", object{"key": []byte(prefix + "2"), "range_end": []byte(prefix + "5")})
}

func (c *changer) txn() {
	put := func(key []byte) object { return object{"request_put": object{"key": key, "value": c.value()}} }
	c.send("/v3/kv/txn", object{
		"compare": []object{{"key": c.key(), "target": "VERSION", "version": 0}},
		"success": []object{put(c.key()), put([]byte("/txn"))},
		"failure": []object{{"request_delete_range": object{"key": c.key()}}}})
}

func (c *changer) replaceLease() {
	c.send("/v3/lease/grant", object{"ID": c.count, "TTL": 100_000 + c.count})
	c.send("/v3/kv/put", object{"key": c.key(), "lease": c.count})
	if c.leases = append(c.leases, c.count); len(c.leases) > 3 {
		c.send("/v3/lease/revoke", object{"ID": c.leases[0]})
		c.leases = c.leases[1:]
	}
}

func (c *changer) replaceUser() {
	name := fmt.Sprint("user", c.count)
	c.send("/v3/auth/role/add", object{"name": name})
	c.send("/v3/auth/role/grant", object{"name": name, "perm": object{"permType": "WRITE", "key": c.key()}})
	c.send("/v3/auth/user/add", object{"name": name, "password": launcher.Password})
	c.send("/v3/auth/user/grant", object{"user": name, "role": name})
	if c.users = append(c.users, name); len(c.users) > 3 {
		c.send("/v3/auth/user/delete", object{"name": c.users[0]})
		c.users = c.users[1:]
	}
}

func (c *changer) setLimit() {
	c.send("/datum/v1/limits/set", object{"limit": object{"name": fmt.Sprint("limit", c.random.IntN(3)),
		"prefix": c.prefix(), "keys_max": 1000 + c.count, "bytes_max": 1 << 30}})
}

// The rule keeps all versions, because a leader drops others at a time of its own.
func (c *changer) setRule() {
	c.send("/datum/v1/retention/set", object{"rule": object{"prefix": []byte("/0/"), "versions": 500 + c.count}})
}

func (c *changer) apply() {
	c.send("/datum/v1/apply", object{"message": fmt.Sprint("release ", c.count),
		"edits": []object{{"key": fmt.Append(c.prefix(), "applied", c.count), "value": c.value()}}})
}

// Proposals need authentication, so the soak has them.
func (c *changer) setPolicy() {
	c.send("/datum/v1/policy/set", object{"policy": object{"prefix": []byte("/guarded/"), "approvals": 1,
		"schema": fmt.Sprintf(`{"const": %d}`, c.count)}})
	c.send("/datum/v1/apply", object{"bypass_reason": fmt.Sprint("outage ", c.count),
		"edits": []object{{"key": fmt.Append(nil, "/guarded/", c.count), "value": fmt.Append(nil, c.count)}}})
}

func (c *changer) compact() {
	if newest := revisionOf(c.t, c.server); newest > c.compacted {
		c.compacted += 1 + int64(c.random.Float64()*float64(newest-c.compacted))
		c.send("/v3/kv/compaction", object{"revision": c.compacted})
	}
}
