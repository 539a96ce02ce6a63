// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// leases has two in each round. The renewed one must survive any fault, and the other must end.
func leases() workload {
	const renewedKey, abandonedKey = "/lease/renewed", "/lease/abandoned"
	var renewed clientv3.LeaseID
	begin := func(ctx context.Context, c *cluster) (err error) {
		if _, err = putWithLease(ctx, c.etcd, abandonedKey, 3*leaseTTL()/10); err == nil {
			renewed, err = putWithLease(ctx, c.etcd, renewedKey, leaseTTL())
		}
		return err
	}
	renew := func(ctx context.Context, via *session) error {
		ctx, cancel := context.WithTimeout(ctx, leaseTTL()/10) // leaves time to try the other members
		defer cancel()
		_, err := via.etcd.KeepAliveOnce(ctx, renewed)
		if errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return wrong("a lease has ended although its client never stopped renewing")
		}
		if err != nil {
			return err
		}
		held, err := via.etcd.Get(ctx, renewedKey)
		if err == nil && held.Count == 0 {
			return wrong("a renewed lease has lost its key")
		}
		return err
	}
	check := func(ctx context.Context, c *cluster) error {
		// Nobody has renewed it since the end of the load.
		if _, err := c.etcd.Revoke(ctx, renewed); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return err
		}
		return waitFor("the end of an abandoned lease", func() (bool, error) {
			held, err := c.etcd.Get(ctx, abandonedKey)
			return err == nil && held.Count == 0, err
		})
	}
	return workload{name: "leases", begin: begin, clients: []step{renew}, pause: 300 * time.Millisecond, check: check}
}

func putWithLease(ctx context.Context, etcd *clientv3.Client, key string, ttl time.Duration) (clientv3.LeaseID, error) {
	lease, err := etcd.Grant(ctx, int64(ttl.Seconds()))
	if err != nil {
		return 0, err
	}
	return lease.ID, errorOf(etcd.Put(ctx, key, "", clientv3.WithLease(lease.ID)))
}
