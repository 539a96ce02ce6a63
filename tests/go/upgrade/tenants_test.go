// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	loadKeysMax = 10_000_000
	// Seconds. Much shorter than the test, so a lease survives only if its renewals count.
	renewedTTL = 20
	lastingTTL = 100_000
)

// tenants are users with a prefix, a limit of one key, and a lease on that key. Each phase adds
// one, so that both builds write these commands, and both apply those of the other.
type tenants struct {
	*mixed
	all []tenant
}

type tenant struct {
	name  string
	lease clientv3.LeaseID
	ttl   int64
}

func (t *tenants) add(through *launcher.Member) {
	t.Helper()
	added := tenant{name: fmt.Sprintf("tenant%d", len(t.all)), ttl: renewedTTL}
	if len(t.all)%3 == 1 {
		added.ttl = lastingTTL
	}
	must.Succeed(t, release.AddWriter(t.ctx, t.root[through], added.name, added.name+"/"))
	// A right that is revoked must stay revoked.
	_, err := t.root[through].UserGrantRole(t.ctx, added.name, "app")
	must.Succeed(t, err)
	_, err = t.root[through].UserRevokeRole(t.ctx, added.name, "app")
	must.Succeed(t, err)
	_, err = t.old.Run("root", through, "limit", "set", added.name, "--user", added.name,
		"--keys", "1")
	must.Succeed(t, err)
	client := t.connect(added.name, t.Members...)
	lease, err := client.Grant(t.ctx, added.ttl)
	must.Succeed(t, err)
	added.lease = lease.ID
	_, err = client.Put(t.ctx, added.name+"/key", added.name, clientv3.WithLease(lease.ID))
	must.Succeed(t, err)
	t.all = append(t.all, added)
	if added.ttl == renewedTTL {
		go renew(client, lease.ID)
	}
}

// renew ends when the client is closed. check notices if the lease has expired.
func renew(client *clientv3.Client, lease clientv3.LeaseID) {
	for ; client.Ctx().Err() == nil; time.Sleep(500 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(client.Ctx(), 2*time.Second)
		_, _ = client.KeepAliveOnce(ctx, lease)
		cancel()
	}
}

// check tries the password, rights, limit and lease of each tenant on each member.
func (t *tenants) check() {
	t.Helper()
	for _, member := range t.Members {
		for _, one := range t.all {
			if err := one.check(t.ctx, member); err != nil {
				t.Fatalf("%s on %s: %v", one.name, member.Name, err)
			}
		}
	}
}

func (t tenant) check(ctx context.Context, member *launcher.Member) error {
	client, err := release.Connect(t.name, member)
	if err != nil {
		return err
	}
	defer client.Close()
	key := t.name + "/key"
	got, err := client.Get(ctx, t.name+"/", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	if len(got.Kvs) != 1 || string(got.Kvs[0].Value) != t.name ||
		got.Kvs[0].Lease != int64(t.lease) {
		return fmt.Errorf("the keys are %v", got.Kvs)
	}
	lease, err := client.TimeToLive(ctx, t.lease, clientv3.WithAttachedKeys())
	if err != nil {
		return err
	}
	if lease.TTL <= 0 || lease.GrantedTTL != t.ttl ||
		!slices.EqualFunc(lease.Keys, []string{key}, func(a []byte, b string) bool {
			return string(a) == b
		}) {
		return fmt.Errorf("the lease is %+v", lease)
	}
	if _, err := client.Put(ctx, key+"2", ""); !release.IsAboveLimit(err) {
		return fmt.Errorf("a put above the limit returns %v", err)
	}
	if _, err := client.Delete(ctx, "foreign"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		return fmt.Errorf("a write without the right returns %v", err)
	}
	if _, err := client.Get(ctx, "foreign"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		return fmt.Errorf("a read without the right returns %v", err)
	}
	return nil
}
