// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// writers put new keys until they are stopped, and remember the acknowledged revisions.
type writers struct {
	stop      context.CancelFunc
	done      sync.WaitGroup
	mutex     sync.Mutex
	revisions map[string]int64
}

func startWriters(t *testing.T, client *clientv3.Client) *writers {
	ctx, stop := context.WithTimeout(t.Context(), 3*must.Patience)
	w := &writers{stop: stop, revisions: map[string]int64{}}
	for writer := range 8 {
		w.done.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				key := fmt.Sprintf("load/%d/%d", writer, i)
				if response, err := client.Put(ctx, key, "of "+key); err == nil {
					w.mutex.Lock()
					w.revisions[key] = response.Header.Revision
					w.mutex.Unlock()
				}
			}
		})
	}
	return w
}

func (w *writers) waitFor(t *testing.T, more int) {
	count := func() int {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		return len(w.revisions)
	}
	wanted := count() + more
	must.Eventually(t, "the load", func(context.Context) error {
		if count() < wanted {
			return must.NotYet("only %d writes", count())
		}
		return nil
	})
}

func login(t *testing.T, cluster *launcher.Cluster, user string, member *launcher.Member) (client *clientv3.Client) {
	t.Helper()
	must.RecoverIf(t, cluster.Disturbed(), "log in", func(context.Context) (err error) {
		client, err = cluster.ConnectAs(user, member.Endpoint())
		return err
	})
	t.Cleanup(func() { client.Close() })
	return client
}

// describe returns all but the keys of the load, as this member has it.
func describe(t *testing.T, cluster *launcher.Cluster, member *launcher.Member) (text string) {
	root := login(t, cluster, "root", member)
	must.RecoverIf(t, cluster.Disturbed(), "describe", func(ctx context.Context) error {
		keys, err := root.Get(ctx, "fixed/", clientv3.WithPrefix())
		if err != nil {
			return err
		}
		members, err := root.MemberList(ctx)
		if err != nil {
			return err
		}
		leases, err := root.Leases(ctx)
		if err != nil {
			return err
		}
		role, err := root.RoleGet(ctx, "app")
		if err != nil {
			return err
		}
		_, compacted := root.Get(ctx, "fixed/twice", clientv3.WithRev(2))
		old, err := root.Get(ctx, "fixed/twice", clientv3.WithRev(3))
		if err != nil {
			return err
		}
		text = fmt.Sprintln(keys.Header.ClusterId, keys.Header.MemberId, keys.Kvs, members.Members,
			leases.Leases, role.Perm, compacted, old.Kvs)
		return nil
	})
	return text
}

func fill(t *testing.T, cluster *launcher.Cluster) {
	ctx := t.Context()
	client, err := cluster.Connect(cluster.Endpoints()...)
	must.Succeed(t, err)
	defer client.Close()
	for _, value := range []string{"compacted", "old", "new"} {
		_, err = client.Put(ctx, "fixed/twice", value)
		must.Succeed(t, err)
	}
	_, err = client.Compact(ctx, 3)
	must.Succeed(t, err)
	lease, err := client.Grant(ctx, 3600)
	must.Succeed(t, err)
	_, err = client.Put(ctx, "fixed/leased", "x", clientv3.WithLease(lease.ID))
	must.Succeed(t, err)
	must.Succeed(t, cluster.TurnOnAuthentication(ctx))
}

func TestThreeMembersThatWereKilledUnderLoad(t *testing.T) {
	t.Parallel()
	// With these, the database is far behind the log, and no election disturbs the set-up.
	flags := []string{"--backend-batch-interval=1h", "--bcrypt-cost=4", "--election-timeout=3000"}
	cluster := start(t, launcher.Options{Members: 3, Binary: etcdServer(t), Flags: flags, TLS: true})
	fill(t, cluster)
	behind, err := cluster.Follower(t.Context())
	must.Succeed(t, err)
	leader, err := cluster.Leader(t.Context())
	must.Succeed(t, err)
	described := map[string]string{}
	for _, member := range cluster.Members {
		described[member.Name] = describe(t, cluster, member)
	}
	// Only the log has this user.
	root := login(t, cluster, "root", leader)
	_, err = root.UserAdd(t.Context(), "late", launcher.Password)
	must.Succeed(t, err)
	load := startWriters(t, login(t, cluster, "app", leader))
	load.waitFor(t, 200)
	kill(t, datum(), behind)
	load.waitFor(t, 500)
	kill(t, datum(), cluster.Members...)
	load.stop()
	load.done.Wait()

	files := filesOfEtcd(t, leader)
	must.Succeed(t, cluster.RestartAll())
	var first string
	for _, member := range cluster.Members {
		requireEqual(t, member.Name, describe(t, cluster, member), described[member.Name])
		login(t, cluster, "late", member)
		all, err := login(t, cluster, "app", member).Get(t.Context(), "load/", clientv3.WithPrefix())
		must.Succeed(t, err)
		found := map[string]int64{}
		for _, kv := range all.Kvs {
			requireEqual(t, "value", string(kv.Value), "of "+string(kv.Key))
			found[string(kv.Key)] = kv.ModRevision
		}
		for key, revision := range load.revisions {
			requireEqual(t, member.Name+", revision of "+key, found[key], revision)
		}
		if first == "" {
			first = fmt.Sprint(found)
		}
		requireEqual(t, "writes without acknowledgement", found, first)
	}
	after := filesOfEtcd(t, leader)
	after["snap/db"] = after["snap/db.etcd"]
	delete(after, "snap/db.etcd")
	requireEqual(t, "etcd's files", after, files)

	// The member that was behind is a full voter.
	kill(t, datum(), leader)
	app := login(t, cluster, "app", behind)
	must.Recover(t, "put", func(ctx context.Context) error {
		_, err := app.Put(ctx, "a", "datum")
		return err
	})
}

func TestEntriesThatEtcdRefusedHaveNoEffect(t *testing.T) {
	t.Parallel()
	cluster := startEtcd(t, 1, "--backend-batch-interval=1h", "--bcrypt-cost=4")
	member, ctx := cluster.Member(0), t.Context()
	must.Succeed(t, cluster.TurnOnAuthentication(ctx))
	root, app := login(t, cluster, "root", member), login(t, cluster, "app", member)
	refused := func(_ any, err error) {
		t.Helper()
		if err == nil {
			t.Fatal("etcd has accepted it")
		}
	}
	accepted := func(_ any, err error) { t.Helper(); must.Succeed(t, err) }
	alarm := func(action pb.AlarmRequest_AlarmAction, id uint64) (any, error) {
		return pb.NewMaintenanceClient(root.ActiveConnection()).Alarm(ctx,
			&pb.AlarmRequest{Action: action, MemberID: id, Alarm: pb.AlarmType_NOSPACE})
	}
	refused(app.UserChangePassword(ctx, "app", "Datum allows this"))
	refused(app.Put(ctx, "a", "no lease", clientv3.WithLease(4711)))
	accepted(root.UserRevokeRole(ctx, "app", "app"))
	refused(app.Put(ctx, "a", "no right"))
	short, err := root.Grant(ctx, 3600)
	must.Succeed(t, err)
	accepted(root.Put(ctx, "b", "revoked", clientv3.WithLease(short.ID)))
	accepted(root.Revoke(ctx, short.ID))
	accepted(alarm(pb.AlarmRequest_ACTIVATE, 7))
	refused(root.Put(ctx, "a", "no space"))
	state := func(root *clientv3.Client) string {
		all, err := root.Get(ctx, "", clientv3.WithFromKey())
		must.Succeed(t, err)
		alarms, err := root.AlarmList(ctx)
		must.Succeed(t, err)
		return fmt.Sprint(all.Header.Revision, all.Kvs, alarms.Alarms)
	}
	before := state(root)

	kill(t, datum(), member)
	must.Succeed(t, cluster.RestartAll())
	requireEqual(t, "state", state(login(t, cluster, "root", member)), before)
	login(t, cluster, "app", member)
}

func TestMembersFollowAtAnyLaterTime(t *testing.T) {
	t.Parallel()
	cluster := startEtcd(t, 3)
	early, newest, late := cluster.Member(0), cluster.Member(1), cluster.Member(2)
	kill(t, datum(), early)
	must.Succeed(t, early.Launch())
	early.AwaitLog(t, "etcd still runs there")
	put(t, newest, "while one waits")
	kill(t, datum(), newest)
	must.Succeed(t, newest.Launch())
	requireValue(t, "while one waits", early, newest)
	put(t, early, "datum")

	// The last member must not show an empty store while it gets its state.
	kill(t, datum(), late, newest)
	must.Succeed(t, late.Launch())
	client := connect(t, late)
	must.Recover(t, "read", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		got, err := client.Get(ctx, "a", clientv3.WithSerializable())
		if err == nil && len(got.Kvs) == 0 {
			t.Fatal("the member has served an empty store")
		}
		return err
	})
	requireValue(t, "datum", late)
}
