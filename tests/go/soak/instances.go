// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const servicePrefix = "/nacos/service/public/DEFAULT_GROUP/orders/"

// instances has one ephemeral instance in each round. While it beats, no fault may take it or its
// overlay from the list of any member.
func instances() workload {
	const path = "/nacos/v1/ns/instance"
	with := func(name, value string) url.Values {
		return url.Values{"serviceName": {"orders"}, "ip": {"10.0.0.1"}, "port": {"80"}, name: {value}}
	}
	begin := func(_ context.Context, c *cluster) error {
		// A beat may hang on one member after the other.
		ms := (leaseTTL() + 3*stepPatience()).Milliseconds()
		times := fmt.Sprintf("preserved.heart.beat.timeout=%d,preserved.ip.delete.timeout=%d", ms, ms)
		web := c.sessions[0].nacos
		return errors.Join(errorOf(web.Call("POST", path, with("metadata", times), nil)), errorOf(web.Call("PUT", path, with("weight", "7"), nil)))
	}
	beat := func(_ context.Context, via *session) error {
		var list struct{ Hosts []struct{ Weight float64 } }
		err := errors.Join(errorOf(via.nacos.Call("PUT", path+"/beat", with("beat", ""), nil)),
			via.next.nacos.JSON("GET", path+"/list", with("healthyOnly", "true"), &list))
		if err == nil && (len(list.Hosts) != 1 || list.Hosts[0].Weight != 7) {
			return wrong("an instance that beats is listed as %+v", list.Hosts)
		}
		return err
	}
	// Nothing may expire while the members are compared.
	check := func(ctx context.Context, c *cluster) error {
		deleted, err := c.etcd.Delete(ctx, servicePrefix, clientv3.WithPrefix(), clientv3.WithPrevKV())
		if err != nil {
			return err
		}
		for _, kv := range deleted.PrevKvs {
			if _, err := c.etcd.Revoke(ctx, clientv3.LeaseID(kv.Lease)); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
				return err
			}
		}
		return nil
	}
	return workload{name: "instances", begin: begin, clients: []step{beat}, pause: 300 * time.Millisecond, check: check}
}
