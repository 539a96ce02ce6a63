// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func listed(t *testing.T, web HTTP) (list service) {
	t.Helper()
	must.Succeed(t, web.JSON("GET", instancePath+"/list", url.Values{"serviceName": {"orders"}}, &list))
	return list
}

func awaitInstances(t *testing.T, web HTTP, want string) {
	t.Helper()
	got := want
	defer func() {
		if got != want {
			t.Logf("the last list was %q", got)
		}
	}()
	must.Happen(t, fmt.Sprintf("the list %q", want), func() bool { got = listed(t, web).addresses(); return got == want })
}

func startOne(t *testing.T, flags ...string) (HTTP, *clientv3.Client) {
	t.Parallel()
	member := Start(t, 1, flags...).Member(0)
	return HTTP{Address: member.NacosAddress}, member.ClientFor(t)
}

func revisionOf(t *testing.T, client *clientv3.Client) int64 {
	return must.Return[*clientv3.GetResponse](t)(client.Get(must.Context(t), "any")).Header.Revision
}

func TestAConnectionHasOneRegistrationForEachService(t *testing.T) {
	web, client := startOne(t)
	connection := Connect(t, web.Address, clientIP)
	for _, letter := range "ab" {
		var batch []Fields
		for i := range 1000 {
			batch = append(batch, At(fmt.Sprintf("%c%d", letter, i), nil))
		}
		before := revisionOf(t, client)
		must.Succeed(t, connection.Register("orders", batch...))
		must.Succeed(t, connection.Register("orders", batch...))
		if hosts, now := len(listed(t, web).Hosts), revisionOf(t, client); hosts != 1000 || now != before+1 {
			t.Fatalf("%d hosts in %d revisions", hosts, now-before)
		}
		wantCode(t, "a larger batch", connection.Register("orders", append(batch, At("c", nil))...), 400)
	}
	must.Succeed(t, connection.Register("orders", At("a", nil), At("a", nil), At("a", Fields{"v": "2"})))
	wantInstances(t, web.Address, "a:80 a:80")
	must.Succeed(t, connection.Register("orders/v2", At("b", nil)))
	must.Succeed(t, changeByGRPC(connection, "InstanceRequest", "deregisterInstance", "other", true))
	wantInstances(t, web.Address, "")
	var names struct{ ServiceNames []string }
	must.Succeed(t, connection.Call("ServiceListRequest", orders(Fields{"pageNo": 0, "pageSize": 1<<31 - 1}), &names))
	if !slices.Equal(names.ServiceNames, []string{"orders/v2"}) {
		t.Error(names)
	}
}

// After a stall of the machine, the member rightly waits for the lease. So one quick end is enough.
func TestAClosedConnectionDoesNotWaitForItsLease(t *testing.T) {
	web, _ := startOne(t)
	quickest := time.Hour
	for range 3 {
		connection := Connect(t, web.Address, clientIP)
		must.Succeed(t, connection.Register("orders", At("a", nil)))
		connection.Close()
		closed := time.Now()
		awaitInstances(t, web, "")
		quickest = min(quickest, time.Since(closed))
	}
	if quickest > 20*time.Second {
		t.Error(quickest)
	}
}

func TestARollbackBringsNoInstanceBack(t *testing.T) {
	web, client := startOne(t)
	connection := Connect(t, web.Address, clientIP)
	must.Succeed(t, connection.Register("orders", At("a", nil), At("b", Fields{"v": "1"})))
	old := must.Return[*clientv3.GetResponse](t)(client.Get(must.Context(t), "/nacos/service/", clientv3.WithPrefix()))
	must.Succeed(t, connection.Register("orders", At("b", Fields{"v": "2"})))
	for _, kv := range old.Kvs {
		must.Return[*clientv3.PutResponse](t)(client.Put(must.Context(t), string(kv.Key), string(kv.Value), clientv3.WithLease(clientv3.LeaseID(kv.Lease))))
	}
	must.Happen(t, "the repair", func() bool {
		hosts := listed(t, web).Hosts
		return len(hosts) == 1 && hosts[0].Metadata["v"] == "2"
	})
}

func TestLargeListsDoNotPileUpAtASlowSubscriber(t *testing.T) {
	web, _ := startOne(t)
	provider, consumer := Connect(t, web.Address, clientIP), Connect(t, web.Address, clientIP)
	consumer.Mute.Store(true)
	must.Succeed(t, consumer.Call("SubscribeServiceRequest", orders(Fields{"subscribe": true}), nil))
	large := Fields{"large": randomText(15000)}
	for i := range 40 {
		must.Succeed(t, provider.Register("orders", At(fmt.Sprint(i), large), At("a", large), At("b", large)))
		time.Sleep(30 * time.Millisecond)
	}
	var push struct{ ServiceInfo service }
	for count := 0; push.ServiceInfo.addresses() != "39:80 a:80 b:80"; count++ {
		must.Succeed(t, consumer.NextPush("NotifySubscriberRequest", &push))
		if count > 20 {
			t.Fatal("it gets each change")
		}
	}
}

// The model: the list has the addresses that an open connection has registered last.
func TestRandomRegistrationsClosesAndDeletesFollowTheModel(t *testing.T) {
	web, client := startOne(t)
	random := must.Random(t)
	connections, model := make([]*GRPC, 3), make([][]string, 3)
	for i := range connections {
		connections[i] = Connect(t, web.Address, clientIP)
	}
	for range 200 {
		switch i := random.IntN(3); random.IntN(8) {
		case 0:
			connections[i].Close()
			connections[i], model[i] = Connect(t, web.Address, clientIP), nil
		case 1:
			must.Return[*clientv3.DeleteResponse](t)(client.Delete(must.Context(t), "/nacos/", clientv3.WithPrefix()))
		case 2:
			for _, lease := range must.Return[*clientv3.LeaseLeasesResponse](t)(client.Leases(must.Context(t))).Leases {
				// The member may have revoked it meanwhile.
				_, _ = client.Revoke(must.Context(t), lease.ID)
			}
		default:
			var batch []Fields
			model[i] = nil
			for _, n := range random.Perm(5)[:random.IntN(3)] {
				batch, model[i] = append(batch, At(fmt.Sprint("h", n), nil)), append(model[i], fmt.Sprint("h", n, ":80"))
			}
			must.Succeed(t, connections[i].Register("orders", batch...))
		}
		if random.IntN(2) == 0 {
			awaitInstances(t, web, strings.Join(slices.Compact(slices.Sorted(slices.Values(slices.Concat(model...)))), " "))
		}
	}
}

func TestAFrozenClientLeavesAndAnIdleOneStays(t *testing.T) {
	web, _ := startOne(t)
	idle, frozen := Connect(t, web.Address, clientIP), Connect(t, web.Address, clientIP)
	must.Succeed(t, errors.Join(idle.Register("orders", At("idle", nil)), frozen.Register("orders", At("frozen", nil))))
	frozen.Mute.Store(true)
	must.Happen(t, "the frozen one leaves", func() bool { return listed(t, web).addresses() == "idle:80" })
	if err := frozen.NextPush("none", nil); !errors.Is(err, ErrStreamEnded) {
		t.Errorf("the client would not register again: %v", err)
	}
}

func TestNoListIsOlderThanTheOneBefore(t *testing.T) {
	web, _ := startOne(t)
	provider, consumer := Connect(t, web.Address, clientIP), Connect(t, web.Address, clientIP)
	var workers sync.WaitGroup
	defer workers.Wait()
	for _, call := range []func(int) error{
		func(i int) error { return provider.Register("orders", At(fmt.Sprint(i), nil)) },
		func(int) error {
			return consumer.Call("SubscribeServiceRequest", orders(Fields{"subscribe": true}), nil)
		},
	} {
		workers.Go(func() {
			for i := range 200 {
				if err := call(i); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for last := (service{}); last.addresses() != "199:80"; {
		var push struct{ ServiceInfo service }
		must.Succeed(t, consumer.NextPush("NotifySubscriberRequest", &push))
		next := push.ServiceInfo
		if next.LastRefTime < last.LastRefTime || next.LastRefTime == last.LastRefTime && next.addresses() != last.addresses() {
			t.Fatalf("%+v follows %+v", next, last)
		}
		last = next
	}
}

func TestAPushIsRepeatedUntilItIsAcknowledged(t *testing.T) {
	web, _ := startOne(t)
	consumer := Connect(t, web.Address, clientIP)
	consumer.Mute.Store(true)
	must.Succeed(t, consumer.Call("SubscribeServiceRequest", orders(Fields{"subscribe": true}), nil))
	for range 2 {
		must.Succeed(t, consumer.NextPush("NotifySubscriberRequest", &struct{}{}))
	}
}

func TestARefusedRegistrationSparesItsConnectionAndIsMadeUpFor(t *testing.T) {
	web, client := startOne(t, "--quota-backend-bytes=100000")
	for err := error(nil); err == nil; {
		_, err = client.Put(must.Context(t), "filler", randomText(3000))
	}
	beyondMargin := At("a", Fields{"large": randomText(13_000)})
	body, _ := json.Marshal(orders(Fields{"type": "registerInstance", "instance": beyondMargin}))
	answer, err := Connect(t, web.Address, clientIP).Send("InstanceRequest", body)
	if CodeOf(err) != 500 || answer.Type != "InstanceResponse" {
		t.Fatal(answer.Type, err)
	}
	must.Return[*clientv3.CompactResponse](t)(client.Compact(must.Context(t), revisionOf(t, client)))
	must.Return[*clientv3.AlarmResponse](t)(client.AlarmDisarm(must.Context(t), &clientv3.AlarmMember{}))
	awaitInstances(t, web, "a:80")
}

func TestAPersistentInstanceIsFoundByItsAddressAndGetsNoTwin(t *testing.T) {
	web, _ := startOne(t)
	for ip, more := range map[string]string{"a": "", "b": "", "c": "&enabled=false"} {
		must.Succeed(t, changeByHTTP(web, "POST", ip, "ephemeral=false&clusterName=far"+more))
		must.Succeed(t, changeByHTTP(web, "POST", ip, "ephemeral=false&clusterName=near"+more))
	}
	must.Succeed(t, changeByHTTP(web, "DELETE", "a", "ephemeral=false"))
	err := Connect(t, web.Address, clientIP).Call("InstanceRequest", orders(Fields{"type": "deregisterInstance", "instance": Fields{"ip": "b", "port": 80, "ephemeral": false}}), nil)
	must.Succeed(t, err)
	_, err = web.Call("PUT", instancePath+"/beat", url.Values{"serviceName": {"orders"}, "beat": {`{"ip":"c","port":80}`}}, nil)
	must.Succeed(t, err)
	if got := listed(t, web).addresses(); got != "" {
		t.Fatal(got)
	}
	// This provider has become ephemeral, and has left its old record.
	must.Succeed(t, changeByHTTP(web, "POST", "d", "ephemeral=false&healthy=false"))
	var beat struct{ Code int }
	must.Succeed(t, web.JSON("PUT", instancePath+"/beat", url.Values{"serviceName": {"orders"}, "beat": {`{"ip":"d","port":80}`}}, &beat))
	if beat.Code != 10200 {
		t.Fatal(beat)
	}
}

func TestABeatWithoutAClusterCountsForTheNewestRegistration(t *testing.T) {
	web, _ := startOne(t)
	must.Succeed(t, changeByHTTP(web, "POST", "a", "ephemeral=false"))
	beat := func() (answer struct{ Code, ClientBeatInterval int }) {
		must.Succeed(t, web.JSON("PUT", instancePath+"/beat", url.Values{"serviceName": {"orders"}, "beat": {`{"ip":"a","port":80}`}}, &answer))
		return answer
	}
	if got := beat(); got.Code != 20404 {
		t.Errorf("a beat has replaced the persistent instance: %v", got)
	}
	for i, cluster := range []string{"DEFAULT", "None", "BJ", "DEFAULT"} {
		must.Succeed(t, changeByHTTP(web, "POST", "a", fmt.Sprint("clusterName=", cluster, "&metadata=preserved.heart.beat.interval=", 1000+i%3)))
		if got := beat(); got.ClientBeatInterval != 1000+i%3 {
			t.Errorf("%s: %v", cluster, got)
		}
	}
	must.Succeed(t, errors.Join(changeByHTTP(web, "PUT", "a", "clusterName=None&enabled=false"), changeByHTTP(web, "PUT", "a", "weight=2"),
		changeByHTTP(web, "DELETE", "a", ""), changeByHTTP(web, "DELETE", "a", "ephemeral=false")))
	if got := beat(); got.Code != 10200 || listed(t, web).addresses() != "" {
		t.Errorf("the beat has passed the switch: %v", got)
	}
}

// Workers of one server share its address. Their tokens have ended by the time that others come.
func TestAnAddressStaysWhileAnyConnectionHoldsIt(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 3)
	must.Succeed(t, cluster.TurnOnAuthentication(t.Context()))
	root := must.Return[*clientv3.Client](t)(cluster.ConnectAs("root", cluster.Member(0).Endpoint()))
	defer root.Close()
	random := must.Random(t)
	connect := func(user string) *GRPC {
		web := must.Return[HTTP](t)(HTTP{Address: cluster.Member(random.IntN(3)).NacosAddress}.LogIn(user, launcher.Password))
		connection := Connect(t, web.Address, clientIP)
		connection.Token = web.Token
		return connection
	}
	var workers []*GRPC
	consumer := connect("root")
	for turn := range 24 {
		if len(workers) > 1 && random.IntN(2) == 0 {
			i := random.IntN(len(workers))
			workers[i].Close()
			workers = slices.Delete(workers, i, i+1)
			continue
		}
		must.Return[*clientv3.AuthUserChangePasswordResponse](t)(root.UserChangePassword(must.Context(t), "app", launcher.Password))
		worker := connect("app")
		must.Succeed(t, worker.Register("orders", At("a", nil)))
		if turn == 0 {
			must.Succeed(t, consumer.Call("SubscribeServiceRequest", orders(Fields{"subscribe": true}), nil))
		}
		if turn%3 != 1 {
			workers = append(workers, worker)
			continue
		}
		for range 2 {
			must.Succeed(t, changeByGRPC(worker, "InstanceRequest", "deregisterInstance", "a", true))
		}
	}
	must.Succeed(t, consumer.Register("orders", At("end", nil)))
	var push struct{ ServiceInfo service }
	for push.ServiceInfo.addresses() != "a:80 end:80" {
		must.Succeed(t, consumer.NextPush("NotifySubscriberRequest", &push))
		if got := push.ServiceInfo.addresses(); strings.Count(got, "a:80") != 1 {
			t.Fatalf("a list is %q", got)
		}
	}
	for _, worker := range workers {
		worker.Close()
	}
	awaitInstances(t, HTTP{Address: cluster.Member(0).NacosAddress, Token: consumer.Token}, "end:80")
}

func TestANewClusterHasNewerListsAndTakesEarlyRegistrations(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 3)
	web := HTTP{Address: cluster.Member(0).NacosAddress}
	for i := range 20 {
		must.Succeed(t, changeByHTTP(web, "POST", fmt.Sprint(i), ""))
	}
	old := listed(t, web).LastRefTime
	for _, member := range cluster.Members {
		must.Succeed(t, errors.Join(member.Kill9(), member.Wipe()))
	}
	must.Succeed(t, errors.Join(cluster.Member(1).Launch(), cluster.Member(0).Restart()))
	wantCode(t, "by HTTP", changeByHTTP(web, "POST", "a", ""), 500)
	client := Connect(t, web.Address, clientIP)
	wantCode(t, "by gRPC", client.Register("orders", At("b", nil)), 500)
	must.Succeed(t, errors.Join(client.Call("SubscribeServiceRequest", orders(Fields{"subscribe": true}), nil), cluster.RestartAll()))
	var push struct{ ServiceInfo service }
	for push.ServiceInfo.LastRefTime <= old || push.ServiceInfo.addresses() != "b:80" {
		must.Succeed(t, client.NextPush("NotifySubscriberRequest", &push))
	}
}

func TestInstancesNeedTheRightsOfTheirKeys(t *testing.T) {
	t.Parallel()
	cluster, root := startWithRights(t, 1)
	anonymous := HTTP{Address: cluster.Member(0).NacosAddress}
	admin := must.Return[HTTP](t)(anonymous.LogIn("root", launcher.Password))
	team := must.Return[HTTP](t)(anonymous.LogIn("team", launcher.Password))
	must.Succeed(t, changeByHTTP(admin, "POST", "a", `metadata=preserved.ip.delete.timeout=600000`))
	connection := Connect(t, team.Address, clientIP)
	connection.Token = team.Token
	const prefix = "/nacos/service/public/DEFAULT_GROUP/orders/"
	grant := func(kind clientv3.PermissionType) {
		_, err := root.RoleGrantPermission(must.Context(t), "team", prefix, clientv3.GetPrefixRangeEnd(prefix), kind)
		must.Succeed(t, err)
	}
	reads := func() []error {
		return []error{changeByHTTP(team, "GET", "a", ""), team.JSON("GET", "/nacos/prometheus", nil, new(any)),
			connection.Call("SubscribeServiceRequest", orders(Fields{"subscribe": true}), nil)}
	}
	writes := func() []error {
		_, beatErr := beat(team, "a", "")
		return []error{beatErr, connection.Register("orders", At("b", nil)), changeByHTTP(team, "PUT", "a", "weight=2"),
			changeByHTTP(team, "DELETE", "a", "")}
	}
	refused := reads()
	grant(clientv3.PermissionType(clientv3.PermRead))
	must.Succeed(t, errors.Join(reads()...))
	for i, err := range append(refused, writes()...) {
		wantCode(t, fmt.Sprint("call ", i), err, 403)
	}
	grant(clientv3.PermissionType(clientv3.PermReadWrite))
	must.Succeed(t, errors.Join(writes()...))
}
