// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"datum.dev/tests/nacos"
)

const (
	servicePrefix   = "/nacos/service/public/DEFAULT_GROUP/orders/"
	providersPrefix = "/nacos/service/public/DEFAULT_GROUP/cart/"
)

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
	check := func(ctx context.Context, c *cluster) error { return endInstances(ctx, c, servicePrefix) }
	return workload{name: "instances", begin: begin, clients: []step{beat}, pause: 300 * time.Millisecond, check: check}
}

// Nothing may expire while the members are compared.
func endInstances(ctx context.Context, c *cluster, prefix string) error {
	deleted, err := c.etcd.Delete(ctx, prefix, clientv3.WithPrefix(), clientv3.WithPrevKV())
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

// providers has two gRPC clients that share an address. Each connects again after an error. Another
// member must list what a client has just registered, and no other address.
func providers() workload {
	var connections [2]*nacos.GRPC
	var secure grpc.DialOption
	hangUp := func(i int) {
		if connections[i] != nil {
			connections[i].Close()
			connections[i] = nil
		}
	}
	register := func(ctx context.Context, via *session, i int) (err error) {
		isNew := connections[i] == nil
		if isNew {
			if connections[i], err = nacos.Open(via.nacos.Address, secure); err != nil {
				return err
			}
		}
		defer context.AfterFunc(ctx, connections[i].Close)()
		connections[i].Token = via.nacos.Token
		if isNew {
			if err = connections[i].SetUp("127.0.0.1"); err != nil {
				return err
			}
		}
		type host struct{ IP string }
		var list struct{ Hosts []host }
		own := host{fmt.Sprint("own-", i)}
		if err = connections[i].Register("cart", nacos.At("shared", nil), nacos.At(own.IP, nacos.Fields{"at": time.Now().String()})); err == nil {
			err = via.next.nacos.JSON("GET", "/nacos/v1/ns/instance/list", url.Values{"serviceName": {"cart"}}, &list)
		}
		isStrange := func(one host) bool { return !slices.Contains([]string{"shared", "own-0", "own-1"}, one.IP) }
		if err == nil && ctx.Err() == nil && (!slices.Contains(list.Hosts, own) || slices.ContainsFunc(list.Hosts, isStrange)) {
			return wrong("the service of %s is listed as %v", own.IP, list.Hosts)
		}
		return errors.Join(err, ctx.Err())
	}
	w := workload{name: "providers", pause: 300 * time.Millisecond}
	w.begin = func(_ context.Context, c *cluster) error {
		secure = grpc.WithTransportCredentials(credentials.NewTLS(c.Certificates.ForClients()))
		return nil
	}
	for i := range connections {
		w.clients = append(w.clients, func(ctx context.Context, via *session) error {
			err := register(ctx, via, i)
			if err != nil {
				hangUp(i)
			}
			return err
		})
	}
	w.check = func(ctx context.Context, c *cluster) error {
		hangUp(0)
		hangUp(1)
		return errors.Join(endInstances(ctx, c, providersPrefix), endConnectionLeases(ctx, c.sessions[0].admin))
	}
	return w
}

// A connection that a fault has ended leaves its lease, without keys.
func endConnectionLeases(ctx context.Context, admin *clientv3.Client) error {
	const connectionTTL = 60
	all, err := admin.Leases(ctx)
	if err != nil {
		return err
	}
	for _, lease := range all.Leases {
		state, err := admin.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys())
		if err == nil && state.GrantedTTL == connectionTTL && len(state.Keys) == 0 {
			_, err = admin.Revoke(ctx, lease.ID)
		}
		if err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return err
		}
	}
	return nil
}
