// SPDX-License-Identifier: Apache-2.0

package users

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// releaseLog makes the running members delete the entries that they have now.
func (g *guarded) releaseLog() {
	value := strings.Repeat("x", 1<<20)
	for i := 0; i < 80; i++ { // more than one segment of 64 MiB
		_, err := g.root.Put(g.ctx, "large", value)
		must.Succeed(g.t, err)
	}
	for _, member := range g.Members {
		if !member.Running() {
			continue
		}
		// A clean stop flushes the state. Before that, the log cannot be released.
		must.Succeed(g.t, member.Stop())
		must.Succeed(g.t, member.Restart())
		must.Happen(g.t, member.Name+" releases its log", func() bool {
			_, err := os.Stat(filepath.Join(member.DataDir(), "log", "0000000000000001.log"))
			return os.IsNotExist(err)
		})
	}
}

// 14571: a member that catches up by a snapshot must use the rights in it. 13172, 13975: leases
// ctl expire when that member is the leader.
func TestRightsAfterASnapshot(t *testing.T) {
	t.Parallel()
	// With this timeout, a busy machine causes no election.
	g := guard(t, launcher.ForTest(t, 3, cheapPasswords, "--log-reserve-bytes=1", "--election-timeout=3000"))
	away, err := g.Follower(g.ctx)
	must.Succeed(g.t, err)
	_, err = g.as("limited", away.Endpoint()).Put(g.ctx, "w/before", "1")
	must.Succeed(g.t, err)
	must.Succeed(g.t, away.Stop())
	_, err = g.root.RoleRevokePermission(g.ctx, "limited", "w/", "w0")
	must.Succeed(g.t, err)
	g.grant("limited", "late/", "late0", clientv3.PermReadWrite)
	g.releaseLog()
	must.Succeed(g.t, away.Restart())
	must.Happen(g.t, "a snapshot arrives", func() bool {
		return strings.Contains(away.LogOfThisProcess(), "snapshot received")
	})

	limited := g.as("limited", away.Endpoint())
	_, err = limited.Put(g.ctx, "late/a", "1")
	must.Succeed(g.t, err)
	answer, err := limited.Get(g.ctx, "late/a")
	must.Succeed(g.t, err)
	if len(answer.Kvs) != 1 {
		t.Error("the member has dropped an allowed write")
	}
	_, err = limited.Put(g.ctx, "w/after", "1")
	g.refused("a put with a revoked right", err, rpctypes.ErrPermissionDenied)
	g.missing("w/after")

	must.Happen(g.t, "the member is the leader", func() bool {
		leader, err := g.Leader(g.ctx)
		must.Succeed(g.t, err)
		if leader != away {
			_, _ = g.as("root", leader.Endpoint()).MoveLeader(g.ctx, answer.Header.MemberId)
		}
		return leader == away
	})
	g.putWithShortLease("leased")
	g.expires("leased")
}
