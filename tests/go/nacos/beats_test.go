// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// beat returns Nacos's code. `full` is the JSON of the instance, or empty.
func beat(web HTTP, ip, full string) (int, error) {
	var answer struct{ Code int }
	err := web.JSON("PUT", instancePath+"/beat", url.Values{"serviceName": {"orders"}, "ip": {ip}, "port": {"80"}, "beat": {full}}, &answer)
	return answer.Code, err
}

func wantBeat(t *testing.T, web HTTP, ip, full string, want int) {
	t.Helper()
	if code, err := beat(web, ip, full); code != want {
		t.Fatalf("the beat gets %d, %v", code, err)
	}
}

func TestBeatsOnAnyMemberWriteNothing(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 3)
	client := must.Return[*clientv3.Client](t)(cluster.Member(0).Connect())
	defer client.Close()
	web := func(i int) HTTP { return HTTP{Address: cluster.Member(i % 3).NacosAddress} }
	wantBeat(t, web(0), "a", "", 20404)
	wantBeat(t, web(0), "", `{"ip":"a","port":80,"cluster":"DEFAULT"}`, 10200)
	index := func() uint64 {
		return must.Return[*clientv3.StatusResponse](t)(client.Status(must.Context(t), cluster.Member(0).Endpoint())).RaftIndex
	}
	// By then the members have written what follows a start.
	time.Sleep(3 * time.Second)
	revision, first := revisionOf(t, client), index()
	for i := range 80 {
		wantBeat(t, web(i), "a", "", 10200)
		time.Sleep(200 * time.Millisecond)
	}
	if list := listed(t, web(1)); !list.Hosts[0].Healthy || revisionOf(t, client) != revision || index() > first+20 {
		t.Errorf("%+v, after %d entries", list, index()-first)
	}
	must.Succeed(t, changeByHTTP(web(2), "DELETE", "a", ""))
	wantBeat(t, web(0), "a", "", 20404)
}

func TestAFlawInABeatMattersOnlyIfItMustRegister(t *testing.T) {
	web, _ := startOne(t)
	const flawed = `{"ip":"a","port":80.0,"weight":-1}`
	_, err := beat(web, "", flawed)
	wantCode(t, "the beat for an unknown instance", err, 400)
	must.Succeed(t, changeByHTTP(web, "POST", "a", ""))
	wantBeat(t, web, "", flawed, 10200)
}

// Python's HTTP client registers in the cluster "None", and names none in its beats.
func TestAFullBeatWithoutAClusterKeepsAnInstanceDisabled(t *testing.T) {
	web, _ := startOne(t)
	must.Succeed(t, changeByHTTP(web, "POST", "a", "clusterName=None&enable=False"))
	wantBeat(t, web, "", `{"ip":"a","port":80}`, 10200)
	if hosts := listed(t, web).Hosts; len(hosts) != 0 {
		t.Error(hosts)
	}
}

func administer(t *testing.T, client *clientv3.Client, arguments ...string) {
	t.Helper()
	launcher.Datumctl{Endpoints: client.Endpoints()[:1]}.Output(t, arguments...)
}

func setLimit(t *testing.T, client *clientv3.Client, flag string) {
	administer(t, client, "limit", "set", "few", "--prefix=/nacos/", flag)
}

func TestALimitCountsEachRequestOfTheRegistryOnce(t *testing.T) {
	web, client := startOne(t)
	must.Succeed(t, changeByHTTP(web, "POST", "a", "ephemeral=false"))
	must.Succeed(t, changeByHTTP(web, "POST", "b", "ephemeral=false"))
	setLimit(t, client, "--requests=1")
	parameters := must.Return[url.Values](t)(url.ParseQuery(
		"serviceName=orders&ip=a&port=80&ephemeral=false&healthy=true&metadata=k=v&protectThreshold=0&pageNo=1&pageSize=9"))
	for _, route := range []string{"PUT v1/ns/instance", "PUT v3/admin/ns/instance/partial", "PUT v1/ns/health/instance",
		"PUT v1/ns/instance/metadata/batch", "PUT v1/ns/service", "GET v1/ns/catalog/services", "GET prometheus",
		"POST v1/ns/instance?onlyCopy=true", "POST v1/ns/instance?ephemeral=true", "POST v1/ns/instance?mirror=true"} {
		method, path, _ := strings.Cut(route, " ")
		for _, code := range []int{0, 429} {
			must.Happen(t, fmt.Sprint(route, " gets ", code), func() bool {
				_, err := web.Call(method, "/nacos/"+path, parameters, nil)
				return (err == nil && code == 0) || (code != 0 && CodeOf(err) == code)
			})
		}
	}
	connection := Connect(t, web.Address, clientIP)
	must.Happen(t, "a list by gRPC", func() bool {
		return connection.Call("ServiceListRequest", Fields{"groupName": "empty", "pageNo": 1, "pageSize": 9}, nil) == nil
	})
}

func TestALimitOfRequestsStopsNoBeat(t *testing.T) {
	web, client := startOne(t)
	must.Succeed(t, changeByHTTP(web, "POST", "a", ""))
	setLimit(t, client, "--requests=1")
	must.Happen(t, "queries reach the limit", func() bool { return CodeOf(changeByHTTP(web, "GET", "a", "")) == 429 })
	for range 10 {
		wantBeat(t, web, "a", "", 10200)
	}
}

func TestWithoutBeatsAnInstanceIsUnhealthyThenProtectedThenGone(t *testing.T) {
	web, _ := startOne(t)
	must.Succeed(t, changeByHTTP(web, "POST", "a", "healthy=false&metadata=preserved.heart.beat.timeout=15000,preserved.ip.delete.timeout=45000"))
	isHealthy := func() bool {
		return slices.ContainsFunc(listed(t, web).Hosts, func(one instance) bool { return one.Healthy })
	}
	before := isHealthy()
	wantBeat(t, web, "a", "", 10200)
	if before || !isHealthy() {
		t.Fatal("only the beat must make it healthy")
	}
	must.Happen(t, "it is unhealthy", func() bool { return !isHealthy() })
	must.Return[Response](t)(web.Call("PUT", "/nacos/v1/ns/service", url.Values{"serviceName": {"orders"}, "protectThreshold": {"0.5"}}, nil))
	if !isHealthy() || !listed(t, web).ReachProtectionThreshold {
		t.Error(listed(t, web))
	}
	must.Happen(t, "it is gone", func() bool { return len(listed(t, web).Hosts) == 0 })
}

func TestAnOverlaySurvivesARestartButNotItsInstance(t *testing.T) {
	web, client := startOne(t)
	connection := Connect(t, web.Address, clientIP)
	must.Succeed(t, connection.Register("orders", At("a", nil), At("crashes", nil), At("gone", nil)))
	for _, ip := range []string{"a", "crashes", "gone"} {
		must.Succeed(t, changeByHTTP(web, "PUT", ip, "weight=7&enabled=false&metadata=by=operator"))
	}
	connection.Close()
	must.Happen(t, "it has left", func() bool { return CodeOf(changeByHTTP(web, "GET", "a", "")) == 404 })
	must.Succeed(t, Connect(t, web.Address, clientIP).Register("orders", At("a", Fields{"1st.zone": "x"})))
	wantInstances(t, web.Address, "")
	targets := must.Return[Response](t)(web.Call("GET", "/nacos/prometheus/namespaceId/public/service/orders", nil, nil))
	if targets.Body != `[{"targets":["a:80"],"labels":{"_1st_zone":"x","__meta_clusterName":"DEFAULT","by":"operator"}}]` {
		t.Error(targets.Body)
	}
	must.Happen(t, "one overlay ends", func() bool {
		must.Succeed(t, errors.Join(changeByHTTP(web, "POST", "crashes", ""), changeByHTTP(web, "DELETE", "crashes", "")))
		time.Sleep(3 * time.Second)
		return must.Return[*clientv3.GetResponse](t)(client.Get(must.Context(t), "/nacos/service/", clientv3.WithPrefix())).Count == 3
	})
	must.Succeed(t, changeByHTTP(web, "POST", "crashes", ""))
	must.Succeed(t, changeByHTTP(web, "PATCH", "a", "enabled=true"))
	if host := wantInstances(t, web.Address, "a:80").Hosts[0]; host.Weight != 7 {
		t.Error(host)
	}
}

func TestBeatsFollowTheTimesOfAnOperatorWhileThereIsRoom(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	web := HTTP{Address: member.NacosAddress}
	client := must.Return[*clientv3.Client](t)(member.Connect())
	defer client.Close()
	afterABeat := func(want string) {
		t.Helper()
		var answer struct{ ClientBeatInterval int }
		must.Succeed(t, web.JSON("PUT", instancePath+"/beat", url.Values{"serviceName": {"orders"}, "ip": {"a"}, "port": {"80"}}, &answer))
		got := append([]int64{int64(answer.ClientBeatInterval)}, grantedTTLs(t, client)...)
		if fmt.Sprint(got) != want {
			t.Errorf("the interval and the TTLs are %v, want %s", got, want)
		}
	}
	const times = "metadata=preserved.heart.beat.interval=%d,preserved.heart.beat.timeout=%d,preserved.ip.delete.timeout=%d"
	must.Succeed(t, changeByHTTP(web, "POST", "a", fmt.Sprintf(times, 5000, 200_000, 300_000)))
	must.Succeed(t, changeByHTTP(web, "PUT", "a", fmt.Sprintf(times, 40_000, 400_000, 500_000)))
	afterABeat("[40000 500 400]")
	must.Succeed(t, changeByHTTP(web, "PUT", "a", fmt.Sprintf(times, 600_000, 700_000, 800_000)))
	schema := filepath.Join(t.TempDir(), "schema.json")
	must.Succeed(t, os.WriteFile(schema, []byte(`{"type": "array"}`), 0o600))
	administer(t, client, "policy", "set", "/nacos/service/", "--schema="+schema, "--yes")
	leases := func() int {
		return len(must.Return[*clientv3.LeaseLeasesResponse](t)(client.Leases(must.Context(t))).Leases)
	}
	before := leases()
	afterABeat("[5000 500 400]")
	must.Happen(t, "the unused leases end", func() bool { return leases() <= before })
	must.Succeed(t, member.Restart("--quota-backend-bytes=1"))
	afterABeat("[5000 500 400]")
}

// Node's client sends it after 10 s, whatever the interval is.
func TestShortTimesBeginWithTheFirstBeat(t *testing.T) {
	web, client := startOne(t)
	for range 2 {
		must.Succeed(t, changeByHTTP(web, "POST", "a", "metadata=preserved.heart.beat.interval=1000,preserved.heart.beat.timeout=9000,preserved.ip.delete.timeout=10000"))
		if ttls := fmt.Sprint(grantedTTLs(t, client)); ttls != "[12 12]" {
			t.Errorf("the first TTLs are %s", ttls)
		}
	}
	wantBeat(t, web, "a", "", 10200)
	if ttls := fmt.Sprint(grantedTTLs(t, client)); ttls != "[10 9]" {
		t.Errorf("after a beat they are %s", ttls)
	}
}

func grantedTTLs(t *testing.T, client *clientv3.Client) (ttls []int64) {
	for _, key := range must.Return[*clientv3.GetResponse](t)(client.Get(must.Context(t), "/nacos/service/", clientv3.WithPrefix())).Kvs {
		if key.Lease != 0 {
			ttls = append(ttls, must.Return[*clientv3.LeaseTimeToLiveResponse](t)(client.TimeToLive(must.Context(t), clientv3.LeaseID(key.Lease))).GrantedTTL)
		}
	}
	return ttls
}

func TestASilentInstanceHidesOnlyAnOlderPersistentOne(t *testing.T) {
	web, _ := startOne(t)
	const silent = "healthy=false&metadata=preserved.ip.delete.timeout=300000"
	for i, registration := range []string{silent, "ephemeral=false", silent + "1"} {
		must.Succeed(t, changeByHTTP(web, "POST", "a", registration))
		if host := listed(t, web).Hosts[0]; host.Healthy != (i == 1) {
			t.Errorf("after %s: %+v", registration, host)
		}
	}
}

func TestAnEditFreezesOnlyTheMetadataThatItChanges(t *testing.T) {
	web, _ := startOne(t)
	provider := Connect(t, web.Address, clientIP)
	register := func(release string) {
		var batch []Fields
		for _, zone := range []string{"x", "y"} {
			batch = append(batch, At("a", Fields{"release": release, "zone": zone}))
		}
		must.Succeed(t, provider.Register("orders", batch...))
	}
	register("1")
	for range 2 {
		must.Succeed(t, changeByHTTP(web, "PUT", "a", "metadata=release=1,zone=y"))
	}
	register("2")
	if hosts := listed(t, web).Hosts; len(hosts) != 2 || fmt.Sprint(hosts[0].Metadata, hosts[1].Metadata) != "map[release:2 zone:y] map[release:2 zone:y]" {
		t.Error(hosts)
	}
}

func TestAChangeCountsOnceTowardsALimitOfRequests(t *testing.T) {
	web, client := startOne(t)
	setLimit(t, client, "--requests=1")
	for _, method := range []string{"POST", "DELETE"} {
		time.Sleep(1100 * time.Millisecond)
		must.Succeed(t, changeByHTTP(web, method, "a", ""))
	}
}

func TestAListHasNoTimeThatJavaCannotRead(t *testing.T) {
	web, _ := startOne(t)
	const huge = "9999999999999999999"
	must.Succeed(t, Connect(t, web.Address, clientIP).Register("orders", At("a", Fields{"preserved.ip.delete.timeout": huge, "other": huge})))
	must.Succeed(t, changeByHTTP(web, "PATCH", "a", "metadata=preserved.heart.beat.timeout="+huge))
	const want = "map[other:" + huge + " preserved.heart.beat.timeout:+" + huge + " preserved.ip.delete.timeout:+" + huge + "]"
	if metadata := fmt.Sprint(listed(t, web).Hosts[0].Metadata); metadata != want {
		t.Error(metadata)
	}
}

func TestABeatLeavesTheEncodingOfItsInstance(t *testing.T) {
	web, client := startOne(t)
	must.Succeed(t, changeByHTTP(web, "POST", "a", "metadata=preserved.heart.beat.timeout=200000,preserved.ip.delete.timeout=300000"))
	key := must.Return[*clientv3.GetResponse](t)(client.Get(must.Context(t), "/nacos/service/", clientv3.WithPrefix())).Kvs[0]
	older := must.Return[*clientv3.PutResponse](t)(client.Put(must.Context(t), string(key.Key), string(key.Value)+" ", clientv3.WithIgnoreLease()))
	wantBeat(t, web, "a", "", 10200)
	if revisionOf(t, client) != older.Header.Revision {
		t.Error("the beat has written")
	}
}
