// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

const instancePath = "/nacos/v1/ns/instance"

type instance struct {
	IP        string
	Port      int
	Weight    float64
	Healthy   bool
	Enabled   bool
	Ephemeral bool
	Metadata  map[string]string
}

type service struct {
	Name                     string
	Hosts                    []instance
	LastRefTime              int64
	ReachProtectionThreshold bool
}

func (s service) addresses() string {
	var all []string
	for _, host := range s.Hosts {
		all = append(all, fmt.Sprint(host.IP, ":", host.Port))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// changeByHTTP changes an instance of the service "orders". `more` is a query.
func changeByHTTP(web HTTP, method, ip, more string) error {
	parameters, err := url.ParseQuery(more + "&serviceName=orders&port=80&ip=" + ip)
	if err == nil {
		_, err = web.Call(method, instancePath, parameters, nil)
	}
	return err
}

func orders(more Fields) Fields {
	more["namespace"], more["groupName"], more["serviceName"] = "public", "DEFAULT_GROUP", "orders"
	return more
}

func changeByGRPC(connection *GRPC, kind, change, ip string, ephemeral bool) error {
	return connection.Call(kind, orders(Fields{"type": change, "instance": Fields{"ip": ip, "port": 80,
		"weight": 1.0, "healthy": true, "enabled": true, "ephemeral": ephemeral,
		"clusterName": "DEFAULT", "metadata": Fields{}}}), nil)
}

// wantInstances lists with both protocols.
func wantInstances(t *testing.T, address, want string) service {
	t.Helper()
	var listed service
	must.Succeed(t, HTTP{Address: address}.JSON("GET", instancePath+"/list",
		url.Values{"serviceName": {"orders"}}, &listed))
	var queried struct{ ServiceInfo service }
	connection := Connect(t, address, clientIP)
	must.Succeed(t, connection.Call("ServiceQueryRequest", orders(Fields{}), &queried))
	if listed.addresses() != want || queried.ServiceInfo.addresses() != want {
		t.Fatalf("HTTP lists %+v and gRPC %+v, want %q", listed, queried.ServiceInfo, want)
	}
	return listed
}

func TestPersistentInstancesAreListedAfterAllMembersAreKilled(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 3)
	web := HTTP{Address: cluster.Member(0).NacosAddress}
	connection := Connect(t, cluster.Member(1).NacosAddress, clientIP)
	must.Succeed(t, changeByHTTP(web, "POST", "10.0.0.1", "ephemeral=false"))
	must.Succeed(t, changeByGRPC(connection, "PersistentInstanceRequest", "registerInstance", "10.0.0.2", false))
	killAll(t, cluster)
	must.Succeed(t, cluster.RestartAll())
	for _, member := range cluster.Members {
		wantInstances(t, member.NacosAddress, "10.0.0.1:80 10.0.0.2:80")
	}
}

func TestASubscriberFollowsTheInstancesOfItsService(t *testing.T) {
	t.Parallel()
	address := Start(t, 1).Member(0).NacosAddress
	web, connection := HTTP{Address: address}, Connect(t, address, clientIP)
	must.Succeed(t, changeByHTTP(web, "POST", "10.0.0.1", "ephemeral=false"))
	var seen struct{ ServiceInfo service }
	must.Succeed(t, connection.Call("SubscribeServiceRequest", orders(Fields{"subscribe": true}), &seen))
	if seen.ServiceInfo.addresses() != "10.0.0.1:80" {
		t.Fatalf("the subscription begins with %+v", seen)
	}
	// After a reconnect, the Java client ignores that response, and waits for a push.
	seen.ServiceInfo = service{}
	wantPushed := func(want string) {
		t.Helper()
		for seen.ServiceInfo.addresses() != want {
			seen.ServiceInfo = service{}
			must.Succeed(t, connection.NextPush("NotifySubscriberRequest", &seen))
		}
		wantInstances(t, address, want)
	}
	wantPushed("10.0.0.1:80")
	must.Succeed(t, changeByGRPC(connection, "InstanceRequest", "registerInstance", "10.0.0.2", false))
	wantPushed("10.0.0.1:80 10.0.0.2:80")
	must.Succeed(t, changeByHTTP(web, "DELETE", "10.0.0.1", "ephemeral=false"))
	wantPushed("10.0.0.2:80")

	must.Succeed(t, changeByHTTP(web, "PUT", "10.0.0.2", `ephemeral=false&weight=2.5&metadata={"zone":"北"}`))
	host := wantInstances(t, address, "10.0.0.2:80").Hosts[0]
	if host.Weight != 2.5 || host.Metadata["zone"] != "北" || !host.Healthy || !host.Enabled ||
		host.Ephemeral {
		t.Errorf("after the update: %+v", host)
	}
	must.Succeed(t, changeByHTTP(web, "GET", "10.0.0.2", "ephemeral=false"))
	wantCode(t, "a removed instance", changeByHTTP(web, "GET", "10.0.0.1", "ephemeral=false"), 404)
	var names struct{ Doms, ServiceNames []string }
	must.Succeed(t, web.JSON("GET", "/nacos/v1/ns/service/list",
		url.Values{"pageNo": {"1"}, "pageSize": {"10"}}, &names))
	must.Succeed(t, connection.Call("ServiceListRequest", orders(Fields{"pageNo": 1, "pageSize": 10}), &names))
	if fmt.Sprint(names) != "{[orders] [orders]}" {
		t.Errorf("the services are %+v", names)
	}

	must.Succeed(t, changeByGRPC(connection, "PersistentInstanceRequest", "deregisterInstance", "10.0.0.2", false))
	wantPushed("")
}

func TestAnOperatorsChangeOfAPersistentInstanceOutlastsOtherChanges(t *testing.T) {
	web, _ := startOne(t)
	const address = "serviceName=orders&ip=a&port=80&ephemeral=false&"
	must.Succeed(t, changeByHTTP(web, "POST", "a", "ephemeral=false&enabled=false&metadata=own=1"))
	for _, call := range [][2]string{
		{"PUT", instancePath + "?" + address + "enabled=false&weight=5"},
		// Java's updateInstance always sends metadata.
		{"PUT", instancePath + "?" + address + "metadata=%7B%7D"},
		{"PUT", "/nacos/v3/admin/ns/instance/partial?" + address + "metadata=tag=1"},
		// Nacos's client for maintainers sends the defaults of all fields.
		{"PUT", "/nacos/v3/admin/ns/health/instance?" + address + "healthy=false&enabled=true&weight=1&metadata=%7B%7D"},
		{"POST", instancePath + "?" + address + "metadata=own=1"},
	} {
		must.Return[Response](t)(web.Send(call[0], call[1], "", nil))
		var one instance
		must.Succeed(t, web.JSON("GET", instancePath, must.Return[url.Values](t)(url.ParseQuery(address)), &one))
		if one.Enabled || one.Weight != 5 || one.Metadata["own"] != "1" {
			t.Errorf("after %v: %+v", call, one)
		}
	}
	must.Succeed(t, changeByHTTP(web, "PATCH", "a", "endsSwitch=true"))
	wantInstances(t, web.Address, "a:80")
}

func TestAnEditOfACopyDoesNotStickToItsProvider(t *testing.T) {
	web, _ := startOne(t)
	must.Succeed(t, changeByHTTP(web, "POST", "a", "ephemeral=false&metadata=datum.mirror=true,v=1"))
	must.Succeed(t, changeByHTTP(web, "PUT", "a", "metadata=datum.mirror=edited,v=1,lane=gray"))
	must.Succeed(t, changeByHTTP(web, "POST", "a", "ephemeral=false&metadata=v=2"))
	var one instance
	must.Succeed(t, web.JSON("GET", instancePath, url.Values{"serviceName": {"orders"}, "ip": {"a"}, "port": {"80"}}, &one))
	if got := fmt.Sprint(one.Metadata); got != "map[lane:gray v:2]" {
		t.Error(got)
	}
}

func TestAnUpdateWithoutAClusterFindsPythonsInstance(t *testing.T) {
	web, _ := startOne(t)
	must.Succeed(t, changeByHTTP(web, "POST", "a", "clusterName=None&ephemeral=false"))
	must.Succeed(t, changeByHTTP(web, "PUT", "a", "enable=False"))
	wantInstances(t, web.Address, "")
}

func TestPrometheusFindsAServiceByItsEncodedName(t *testing.T) {
	web, _ := startOne(t)
	connection := Connect(t, web.Address, clientIP)
	for i, name := range []string{"订单", "a b", "a+b", "a/b", "providers:Shop::"} {
		must.Succeed(t, connection.Register(name, At(fmt.Sprint("host", i), nil)))
		var found []struct{ Targets []string }
		must.Succeed(t, web.JSON("GET", "/nacos/prometheus/namespaceId/public/service/"+url.PathEscape(name), nil, &found))
		if fmt.Sprint(found) != fmt.Sprintf("[{[host%d:80]}]", i) {
			t.Errorf("%s has the targets %v", name, found)
		}
	}
}

func TestAListEndsWithTheClusterInWhichAnAddressHasChangedLast(t *testing.T) {
	web, _ := startOne(t)
	for weight, cluster := range []string{"B", "A", "C", "B"} {
		must.Succeed(t, changeByHTTP(web, "POST", "a", fmt.Sprint("ephemeral=false&clusterName=", cluster, "&weight=", weight)))
		if hosts := listed(t, web).Hosts; hosts[len(hosts)-1].Weight != float64(weight) {
			t.Errorf("after %s: %v", cluster, hosts)
		}
	}
}

func TestVersion1ReadsSlipsAsNacosDoes(t *testing.T) {
	web, _ := startOne(t)
	for _, off := range []string{"enabled=false%0D", "enabled=flase", "enable=n"} {
		must.Succeed(t, errors.Join(changeByHTTP(web, "POST", "a+", "serviceName=+orders+&ephemeral=false%0D"),
			changeByHTTP(web, "PATCH", "a", "enabled=Y")))
		wantInstances(t, web.Address, "a:80")
		must.Succeed(t, changeByHTTP(web, "PATCH", "a", off))
		wantInstances(t, web.Address, "")
	}
	for _, noList := range []string{`"[]"`, "null", "{}"} {
		_, err := web.Call("PUT", instancePath+"/metadata/batch",
			url.Values{"serviceName": {"orders"}, "metadata": {"a=b"}, "instances": {noList}}, nil)
		wantCode(t, noList, err, 400)
	}
}

func TestABatchThatIsNoListDeregistersNothing(t *testing.T) {
	web, _ := startOne(t)
	connection := Connect(t, web.Address, clientIP)
	must.Succeed(t, connection.Register("orders", At("a", nil)))
	for _, noList := range []any{"", "[]", 0, Fields{}} {
		err := connection.Call("BatchInstanceRequest", orders(Fields{"type": "batchRegisterInstance", "instances": noList}), nil)
		wantCode(t, fmt.Sprintf("%#v", noList), err, 400)
	}
	wantInstances(t, web.Address, "a:80")
}
