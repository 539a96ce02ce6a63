// SPDX-License-Identifier: Apache-2.0

// Package users tests members with authentication: what users may do, what they may not, who wrote
// what, and limits.
package users

import (
	"context"
	"errors"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// For tests that are not about passwords. The default cost takes 64 times as long.
const cheapPasswords = "--bcrypt-cost=4"

// guarded is a cluster with authentication. Beside root and app, who may change everything, it has
// the user limited. He may read the key "k", write below "w/", and do both below "both/".
type guarded struct {
	*launcher.Cluster
	t    *testing.T
	ctx  context.Context
	root *clientv3.Client
}

func guard(t *testing.T, cluster *launcher.Cluster) *guarded {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	t.Cleanup(cancel)
	g := &guarded{Cluster: cluster, t: t, ctx: ctx}
	must.Succeed(g.t, cluster.TurnOnAuthentication(ctx))
	g.root = g.as("root", cluster.Endpoints()...)
	g.add("limited")
	g.grant("limited", "k", "", clientv3.PermRead)
	g.grant("limited", "w/", "w0", clientv3.PermWrite)
	g.grant("limited", "both/", "both0", clientv3.PermReadWrite)
	return g
}

// add creates a user with a role of the same name.
func (g *guarded) add(name string) {
	g.t.Helper()
	_, roleErr := g.root.RoleAdd(g.ctx, name)
	_, userErr := g.root.UserAdd(g.ctx, name, launcher.Password)
	_, grantErr := g.root.UserGrantRole(g.ctx, name, name)
	must.Succeed(g.t, errors.Join(roleErr, userErr, grantErr))
}

func (g *guarded) grant(role, key, end string, kind authpb.Permission_Type) {
	g.t.Helper()
	_, err := g.root.RoleGrantPermission(g.ctx, role, key, end, clientv3.PermissionType(kind))
	must.Succeed(g.t, err)
}

// addWriter adds a user who may read and write all keys from "a" on.
func (g *guarded) addWriter(name string) {
	g.t.Helper()
	g.add(name)
	g.grant(name, "a", "\x00", clientv3.PermReadWrite)
}

func (g *guarded) as(user string, endpoints ...string) *clientv3.Client {
	g.t.Helper()
	client, err := g.ConnectAs(user, endpoints...)
	must.Succeed(g.t, err)
	g.t.Cleanup(func() { client.Close() })
	return client
}

// refused expects this error, and fails the test if there is another one or none.
func (g *guarded) refused(what string, err, want error) {
	g.t.Helper()
	if !errors.Is(err, want) {
		g.t.Errorf("%s: %v, want: %v", what, err, want)
	}
}

// missing checks that a key was not written on any member.
func (g *guarded) missing(key string) {
	g.t.Helper()
	for _, endpoint := range g.Endpoints() {
		answer, err := g.as("root", endpoint).Get(g.ctx, key)
		must.Succeed(g.t, err)
		if len(answer.Kvs) != 0 {
			g.t.Errorf("%s has %s", endpoint, key)
		}
	}
}

// expires waits until a key with a short lease is deleted.
func (g *guarded) expires(key string) {
	g.t.Helper()
	must.Happen(g.t, key+" expires", func() bool {
		answer, err := g.root.Get(g.ctx, key)
		must.Succeed(g.t, err)
		return len(answer.Kvs) == 0
	})
}

// putWithShortLease writes a key that expires soon.
func (g *guarded) putWithShortLease(key string) {
	g.t.Helper()
	// On a busy machine, a lease may expire before the put.
	must.Happen(g.t, key+" is written", func() bool {
		lease, err := g.root.Grant(g.ctx, 2)
		if err == nil {
			_, err = g.root.Put(g.ctx, key, "1", clientv3.WithLease(lease.ID))
		}
		if !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			must.Succeed(g.t, err)
		}
		return err == nil
	})
}

// raw returns a connection without a token.
func (g *guarded) raw(endpoint string) *grpc.ClientConn {
	g.t.Helper()
	connection, err := grpc.NewClient(endpoint, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.Succeed(g.t, err)
	g.t.Cleanup(func() { connection.Close() })
	return connection
}

func (g *guarded) token(endpoint, user string) string {
	g.t.Helper()
	answer, err := etcdserverpb.NewAuthClient(g.raw(endpoint)).Authenticate(g.ctx,
		&etcdserverpb.AuthenticateRequest{Name: user, Password: launcher.Password})
	must.Succeed(g.t, err)
	return answer.Token
}

func (g *guarded) with(token string) context.Context {
	return metadata.AppendToOutgoingContext(g.ctx, "token", token)
}

// putDespiteKills repeats a put only after the errors that a killed member causes. It returns the
// revision.
func (g *guarded) putDespiteKills(client *clientv3.Client, key string) int64 {
	g.t.Helper()
	for ; ; time.Sleep(50 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(g.ctx, 5*time.Second)
		answer, err := client.Put(ctx, key, "1")
		cancel()
		if err == nil {
			return answer.Header.Revision
		}
		code := status.Code(err)
		if known := (rpctypes.EtcdError{}); errors.As(err, &known) {
			code = known.Code()
		}
		late := code == codes.DeadlineExceeded || errors.Is(err, context.DeadlineExceeded)
		if code != codes.Unavailable && !late || g.ctx.Err() != nil {
			g.t.Fatal(err)
		}
	}
}

// The token is older than its TTL, and one member has missed all its uses.
func TestATokenInUseIsValidOnAllMembers(t *testing.T) {
	t.Parallel()
	g := guard(t, launcher.ForTest(t, 3, cheapPasswords, "--auth-token-ttl=15"))
	token := g.token(g.Member(0).Endpoint(), "limited")
	read := func(member int) {
		t.Helper()
		_, err := etcdserverpb.NewKVClient(g.raw(g.Member(member).Endpoint())).Range(g.with(token),
			&etcdserverpb.RangeRequest{Key: []byte("k"), Serializable: true}, grpc.WaitForReady(true))
		must.Succeed(g.t, err)
	}
	must.Succeed(g.t, g.Member(2).Stop())
	for range 17 {
		time.Sleep(time.Second)
		read(0)
	}
	read(1)
	must.Succeed(g.t, g.Member(2).Launch())
	read(2)
}

// The client's tokens expire all the time, and one member after the other is killed. It must get all
// events, until its right is taken away.
func TestAWatchLivesAsLongAsItsRight(t *testing.T) {
	t.Parallel()
	// clientv3 logs in just before it opens a watch, and gives up if that token has expired. So the
	// TTL must outlast the pauses of a busy machine.
	g := guard(t, launcher.ForTest(t, 3, cheapPasswords, "--auth-token-ttl=4"))
	client := g.as("limited", g.Endpoints()...)
	watch := client.Watch(g.ctx, "both/", clientv3.WithPrefix(), clientv3.WithRev(1))
	var last int64
	for _, member := range append(g.Members[:2:2], nil) {
		time.Sleep(5200 * time.Millisecond)
		for i := 0; i < 3; i++ {
			last = g.putDespiteKills(client, "both/a")
		}
		if member != nil {
			must.Succeed(g.t, member.Kill9())
			must.Succeed(g.t, member.Restart())
		}
	}
	// An empty store has revision 1. Nobody else writes, so each later revision has one event.
	for seen := int64(1); seen < last; {
		answer, open := <-watch
		if !open || answer.Err() != nil {
			t.Fatalf("the watch has ended at revision %d of %d: %v", seen, last, answer.Err())
		}
		for _, event := range answer.Events {
			if seen++; event.Kv.ModRevision != seen {
				t.Fatalf("an event has revision %d, want %d", event.Kv.ModRevision, seen)
			}
		}
	}
	_, err := g.root.RoleRevokePermission(g.ctx, "limited", "both/", "both0")
	must.Succeed(g.t, err)
	// If a watch ends that has begun, clientv3 closes the channel and drops the reason.
	for open := true; open; {
		select {
		case _, open = <-watch:
		case <-time.After(20 * time.Second):
			t.Fatal("the watch goes on")
		}
	}
	_, err = client.Put(g.ctx, "both/a", "2")
	g.refused("a put without the right", err, rpctypes.ErrPermissionDenied)
}
