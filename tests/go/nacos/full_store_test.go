// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"fmt"
	"net/url"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// agedLease waits until a renewal of the lease of "a" would show. Each call of the result returns the seconds
// that the lease has left, and whether it was renewed since the call before.
func agedLease(t *testing.T, client *clientv3.Client) func() (int64, bool) {
	lease := must.Return[*clientv3.GetResponse](t)(client.Get(must.Context(t), "/nacos/service/public/DEFAULT_GROUP/orders/DEFAULT#a#80", clientv3.WithPrefix())).Kvs[0].Lease
	read := func() *clientv3.LeaseTimeToLiveResponse {
		times := must.Return[*clientv3.LeaseTimeToLiveResponse](t)(client.TimeToLive(must.Context(t), clientv3.LeaseID(lease)))
		if times.TTL < 0 {
			t.Fatal("the lease has ended")
		}
		return times
	}
	var last *clientv3.LeaseTimeToLiveResponse
	must.Happen(t, "the lease ages", func() bool { last = read(); return last.TTL < last.GrantedTTL-1 })
	return func() (int64, bool) {
		before := last.TTL
		last = read()
		return last.TTL, last.TTL > before
	}
}

func TestTheRegistryHasAMarginInAFullStore(t *testing.T) {
	t.Parallel()
	const quota = 50_000
	member := Start(t, 1).Member(0)
	web := HTTP{Address: member.NacosAddress}
	must.Succeed(t, Connect(t, web.Address, clientIP).Register("orders", At("a", nil)))
	must.Succeed(t, web.Publish(Named("large"), randomText(2*quota), nil))
	must.Succeed(t, member.Restart(fmt.Sprint("--quota-backend-bytes=", quota)))
	must.Succeed(t, changeByHTTP(web, "POST", "b", "metadata=preserved.ip.delete.timeout=600000"))
	connection := Connect(t, web.Address, clientIP)
	must.Succeed(t, connection.Register("orders", At("a", nil), At("c", nil)))
	must.Succeed(t, changeByHTTP(web, "PUT", "c", "enabled=false"))
	awaitInstances(t, web, "a:80 b:80")
	if web.Publish(Named("small"), "1", nil) == nil {
		t.Error("a configuration has used the margin")
	}
	large := At("a", Fields{"large": randomText(quota / 8)})
	wantCode(t, "beyond the margin", connection.Register("other", large), 500)

	must.Succeed(t, member.Restart(fmt.Sprint("--quota-backend-bytes=", quota)))
	look := agedLease(t, member.ClientFor(t))
	wantCode(t, "the takeover", Connect(t, web.Address, clientIP).Register("orders", large, At("c", nil)), 500)
	must.Happen(t, "the renewal of the old connection's lease", func() bool { _, renewed := look(); return renewed })
}

func TestAFullStoreNeitherLosesAnInstanceNorLetsAStrangerHaveIt(t *testing.T) {
	t.Parallel()
	cluster, _ := startWithRights(t, 1)
	member := cluster.Member(0)
	root := must.Return[*clientv3.Client](t)(cluster.ConnectAs("root", member.Endpoint()))
	defer root.Close()
	connect := func(user string) *GRPC {
		connection := Connect(t, member.NacosAddress, clientIP)
		connection.Token = must.Return[HTTP](t)(HTTP{Address: member.NacosAddress}.LogIn(user, launcher.Password)).Token
		return connection
	}
	stored := func() *clientv3.GetResponse {
		return must.Return[*clientv3.GetResponse](t)(root.Get(must.Context(t), "/nacos/service/", clientv3.WithPrefix()))
	}
	must.Succeed(t, connect("root").Register("orders", At("a", nil)))
	must.Return[*pb.AlarmResponse](t)(pb.NewMaintenanceClient(root.ActiveConnection()).Alarm(must.Context(t),
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 1, Alarm: pb.AlarmType_NOSPACE}))
	must.Return[*clientv3.LeaseRevokeResponse](t)(root.Revoke(must.Context(t), clientv3.LeaseID(stored().Kvs[0].Lease)))
	must.Happen(t, "the instance comes back", func() bool { return stored().Count == 1 })
	wantCode(t, "the takeover", connect("team").Register("orders", At("a", nil)), 403)
	// This quota leaves no margin.
	must.Succeed(t, member.Restart("--quota-backend-bytes=1"))
	look := agedLease(t, root)
	first, _ := look()
	wantCode(t, "the takeover", connect("team").Register("orders", At("a", nil)), 403)
	// A member renews such a lease every 5 s.
	must.Happen(t, "the lease runs down", func() bool {
		left, renewed := look()
		if renewed {
			t.Fatal("a user without the right renews the lease")
		}
		return left < first-6
	})
}

func TestWithoutAMarginOnlyWhatClientsAskForAgainStays(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	web := HTTP{Address: member.NacosAddress}
	client := must.Return[*clientv3.Client](t)(member.Connect())
	defer client.Close()
	keys := func() int64 {
		return must.Return[*clientv3.GetResponse](t)(client.Get(must.Context(t), "/nacos/service/", clientv3.WithPrefix())).Count
	}
	for _, names := range [][]string{{"orders", "kept", "dropped"}, {"orders", "other"}} {
		connection := Connect(t, web.Address, clientIP)
		for _, name := range names {
			must.Succeed(t, connection.Register(name, At("a", nil)))
		}
	}
	must.Happen(t, "the shared address has its spare key", func() bool { return keys() == 5 })
	must.Succeed(t, member.Restart("--quota-backend-bytes=1"))
	brief := Connect(t, web.Address, clientIP)
	wantCode(t, "the takeover", brief.Register("kept", At("a", nil)), 500)
	brief.Close()
	first, second := Connect(t, web.Address, clientIP), Connect(t, web.Address, clientIP)
	for connection, name := range map[*GRPC]string{first: "kept", second: "other"} {
		wantCode(t, "the takeover", connection.Register("orders", At("a", nil)), 500)
		wantCode(t, "the takeover", connection.Register(name, At("a", nil)), 500)
	}
	must.Succeed(t, changeByGRPC(first, "InstanceRequest", "deregisterInstance", "a", true))
	onlyDroppedGoes(t, web, "orders", "kept", "other")
}

// onlyDroppedGoes waits until the service "dropped" is empty. The others must still have their instance.
func onlyDroppedGoes(t *testing.T, web HTTP, others ...string) {
	addresses := func(name string) string {
		var list service
		must.Succeed(t, web.JSON("GET", instancePath+"/list", url.Values{"serviceName": {name}}, &list))
		return list.addresses()
	}
	must.Happen(t, "the dropped instance goes", func() bool { return addresses("dropped") == "" })
	for _, name := range others {
		if got := addresses(name); got != "a:80" {
			t.Errorf("%s has %q", name, got)
		}
	}
}

func TestWithoutAMarginClientsOfTwoMembersKeepTheirPartsOfOneLease(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 2)
	connection := Connect(t, cluster.Member(0).NacosAddress, clientIP)
	for _, name := range []string{"orders", "shared", "dropped"} {
		must.Succeed(t, connection.Register(name, At("a", nil)))
	}
	killAll(t, cluster)
	for _, member := range cluster.Members {
		must.Succeed(t, member.Launch("--quota-backend-bytes=1"))
	}
	for i, name := range []string{"orders", "shared"} {
		must.Succeed(t, cluster.Member(i).WaitReady(Patience))
		wantCode(t, "the takeover", Connect(t, cluster.Member(i).NacosAddress, clientIP).Register(name, At("a", nil)), 500)
	}
	onlyDroppedGoes(t, HTTP{Address: cluster.Member(0).NacosAddress}, "orders", "shared")
}

func TestARefusedWorkersDeregistrationDoesNotEndTheLivingOne(t *testing.T) {
	web, client := startOne(t)
	must.Succeed(t, Connect(t, web.Address, clientIP).Register("orders", At("a", nil)))
	setLimit(t, client, "--bytes=100")
	second := Connect(t, web.Address, clientIP)
	wantCode(t, "a larger value", second.Register("orders", At("a", Fields{"worker": "2"})), 500)
	for _, connection := range []*GRPC{second, Connect(t, web.Address, clientIP)} {
		must.Succeed(t, changeByGRPC(connection, "InstanceRequest", "deregisterInstance", "a", true))
		wantInstances(t, web.Address, "a:80")
	}
}

func TestARefusedRegistrationByHTTPLeavesNoLease(t *testing.T) {
	web, client := startOne(t)
	setLimit(t, client, "--keys=1")
	wantCode(t, "two keys", changeByHTTP(web, "POST", "a", "metadata=preserved.heart.beat.timeout=600000,preserved.ip.delete.timeout=600000"), 429)
	must.Happen(t, "its leases end", func() bool {
		return len(must.Return[*clientv3.LeaseLeasesResponse](t)(client.Leases(must.Context(t))).Leases) == 0
	})
}

func TestASpareKeyPassesALimitAPolicyAndARefusedUpdate(t *testing.T) {
	web, client := startOne(t)
	setLimit(t, client, "--keys=1")
	administer(t, client, "policy", "set", "/nacos/", "--syntax")
	first := Connect(t, web.Address, clientIP)
	must.Succeed(t, first.Register("orders", At("a", nil)))
	wantCode(t, "a larger batch", first.Register("orders", At("a", nil), At("b", nil)), 500)
	must.Succeed(t, Connect(t, web.Address, clientIP).Register("orders", At("a", nil)))
	must.Happen(t, "the first worker has its spare key", func() bool {
		return must.Return[*clientv3.GetResponse](t)(client.Get(must.Context(t), "/nacos/service/", clientv3.WithPrefix())).Count == 2
	})
}

func TestABeatNeedsNoRoomToRestoreHealth(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	web := HTTP{Address: member.NacosAddress}
	client := must.Return[*clientv3.Client](t)(member.Connect())
	defer client.Close()
	must.Succeed(t, changeByHTTP(web, "POST", "a", "metadata=preserved.ip.delete.timeout%3D600000"))
	const key = "/nacos/service/public/DEFAULT_GROUP/orders/DEFAULT#a#80+healthy"
	wasHealthy := func() bool {
		return must.Return[*clientv3.DeleteResponse](t)(client.Delete(must.Context(t), key)).Deleted == 1
	}
	wasHealthy()
	setLimit(t, client, "--keys=1")
	for _, quota := range []string{"1000000", "1"} {
		must.Succeed(t, member.Restart("--quota-backend-bytes="+quota))
		wantBeat(t, web, "a", "", 10200)
		if !wasHealthy() || changeByHTTP(web, "POST", "b", "") == nil {
			t.Fatalf("with the quota %s, the beat has no effect, or a new instance has room", quota)
		}
	}
}
