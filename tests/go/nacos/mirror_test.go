// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func startMirror(t *testing.T, source, datum string) *launcher.Member {
	mirror := launcher.Program("mirror", launcher.DatumctlBinary(), t.TempDir(),
		[]string{"nacos", "mirror", "http://" + source, "--datum=http://" + datum}, []string{"no_proxy=*"})
	must.Succeed(t, mirror.Launch())
	mirror.EndWith(t)
	return mirror
}

// onlyVersion3 returns the address of a filter that is like Nacos 3.2 without its adapter.
func onlyVersion3(t *testing.T, web HTTP) string {
	routes := http.NewServeMux()
	routes.Handle("/nacos/v3/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: web.Address}))
	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func TestAMirrorLeavesTheCopiesOfAnotherSource(t *testing.T) {
	web, _ := startOne(t)
	first, second := HTTP{Address: Start(t, 1).Member(0).NacosAddress}, HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	must.Succeed(t, errors.Join(changeByHTTP(first, "POST", "a", "ephemeral=false"), changeByHTTP(second, "POST", "b", "ephemeral=false&clusterName=far")))
	mirror := startMirror(t, first.Address, web.Address)
	awaitInstances(t, web, "a:80")
	must.Succeed(t, mirror.Kill9())
	mirror = startMirror(t, onlyVersion3(t, second), web.Address)
	mirror.AwaitLog(t, "In step")
	wantInstances(t, web.Address, "a:80 b:80")
	must.Succeed(t, changeByHTTP(second, "DELETE", "b", "ephemeral=false&clusterName=far"))
	awaitInstances(t, web, "a:80")
}

func TestTheWeightAndTheSwitchMoveWithAnInstanceAndBack(t *testing.T) {
	to, _ := startOne(t)
	from := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	startMirror(t, onlyVersion3(t, from), to.Address)
	await := func(what string, holds func(instance) bool) {
		t.Helper()
		must.Happen(t, what, func() bool {
			var one instance
			err := to.JSON("GET", instancePath, url.Values{"serviceName": {"orders"}, "ip": {"a"}, "port": {"80"}}, &one)
			return (err == nil || CodeOf(err) == 404) && holds(one)
		})
	}
	connection := Connect(t, from.Address, clientIP)
	must.Succeed(t, connection.Register("orders", At("a", nil)))
	for _, weight := range []float64{7, 3} {
		must.Succeed(t, changeByHTTP(from, "PATCH", "a", fmt.Sprint("enabled=false&weight=", weight)))
		await("the copy is offline", func(one instance) bool { return one.Weight == weight && !one.Enabled })
		must.Succeed(t, connection.Register("orders"))
		await("the copy is gone", func(one instance) bool { return one.IP == "" })
		connection = Connect(t, to.Address, clientIP)
		must.Succeed(t, connection.Register("orders", At("a", nil)))
		wantInstances(t, to.Address, "")
		await("the weight follows", func(one instance) bool { return one.Weight == weight })
		must.Succeed(t, changeByHTTP(to, "PATCH", "a", "enabled=true"))
		awaitInstances(t, from, "a:80")
		from, to = to, from
	}
}

func TestAnEditedCopyInNacosFollowsItsOriginalAgain(t *testing.T) {
	datum, _ := startOne(t)
	nacos := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	must.Succeed(t, changeByHTTP(datum, "POST", "a", "ephemeral=false&metadata=version=1"))
	startMirror(t, nacos.Address, datum.Address)
	awaitInstances(t, nacos, "a:80")
	must.Succeed(t, errors.Join(changeByHTTP(nacos, "PATCH", "a", "metadata=version=edited"),
		changeByHTTP(datum, "POST", "a", "ephemeral=false&metadata=version=2")))
	must.Happen(t, "the new version", func() bool { return listed(t, nacos).Hosts[0].Metadata["version"] == "2" })
}

// In Nacos, the delete of an operator's metadata can reset the weight and the switch.
func TestANameThatNacosHidesIsNoEdit(t *testing.T) {
	datum, _ := startOne(t)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: Start(t, 1).Member(0).NacosAddress})
	var sent atomic.Int32
	nacos := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if request.Method == "DELETE" {
			t.Error(request.URL)
		} else if request.Method == "POST" {
			body, _ := io.ReadAll(request.Body)
			request.Body = io.NopCloser(strings.NewReader(strings.Replace(string(body), "%22customInstanceId%22%3A%227%22%2C", "", 1)))
			request.ContentLength = -1
			sent.Add(1)
		}
		proxy.ServeHTTP(w, request)
	}))
	t.Cleanup(nacos.Close)
	must.Succeed(t, changeByHTTP(datum, "POST", "a", "ephemeral=false&metadata=customInstanceId=7"))
	startMirror(t, nacos.Listener.Addr().String(), datum.Address)
	must.Happen(t, "four rounds with a beat", func() bool { return sent.Load() >= 4 })
}

func TestTheMirrorSetsASwitchAgainThatDatumHasLost(t *testing.T) {
	web, client := startOne(t)
	old := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	must.Succeed(t, errors.Join(changeByHTTP(old, "POST", "a", "ephemeral=false"), changeByHTTP(old, "PATCH", "a", "enabled=false")))
	startMirror(t, old.Address, web.Address)
	const copied = "/nacos/service/public/DEFAULT_GROUP/orders/DEFAULT#a#80"
	for range 2 {
		must.Happen(t, "the copy and its switch", func() bool {
			return must.Return[*clientv3.GetResponse](t)(client.Get(must.Context(t), copied, clientv3.WithPrefix())).Count == 2
		})
		// As in a restore of an older backup.
		must.Return[*clientv3.DeleteResponse](t)(client.Delete(must.Context(t), copied, clientv3.WithPrefix()))
	}
}

func TestAnInstanceThatHasDisabledItselfArrivesOnline(t *testing.T) {
	web, _ := startOne(t)
	old := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	startMirror(t, old.Address, web.Address)
	must.Succeed(t, changeByHTTP(web, "POST", "a", "enabled=false&metadata=preserved.heart.beat.timeout=600000,preserved.ip.delete.timeout=600000"))
	must.Happen(t, "the copy", func() bool { return changeByHTTP(old, "GET", "a", "") == nil })
	must.Succeed(t, changeByHTTP(web, "DELETE", "a", ""))
	must.Happen(t, "its end", func() bool { return CodeOf(changeByHTTP(old, "GET", "a", "")) == 404 })
	must.Succeed(t, Connect(t, old.Address, clientIP).Register("orders", At("a", nil)))
	awaitInstances(t, web, "a:80")
}

func TestTheMirrorCopiesBothWaysAndOutlastsOneSide(t *testing.T) {
	web, _ := startOne(t)
	old := Start(t, 1).Member(0)
	oldWeb := HTTP{Address: old.NacosAddress}
	staying, leaving := Connect(t, oldWeb.Address, clientIP), Connect(t, web.Address, clientIP)
	must.Succeed(t, errors.Join(staying.Register("orders", At("a", Fields{"zone": "北&="})), leaving.Register("orders", At("b", nil)),
		changeByHTTP(oldWeb, "POST", "c", "ephemeral=false"), changeByHTTP(oldWeb, "POST", "ill", "ephemeral=false&healthy=false")))
	mirror := startMirror(t, oldWeb.Address, web.Address)
	awaitInstances(t, web, "a:80 b:80 c:80")
	awaitInstances(t, oldWeb, "a:80 b:80 c:80 ill:80")
	if hosts := listed(t, web).Hosts; hosts[0].Metadata["zone"] != "北&=" || hosts[2].Ephemeral {
		t.Error(hosts)
	}

	// A copy must not be copied back, also after a restart.
	must.Succeed(t, mirror.Kill9())
	leaving.Close()
	must.Succeed(t, mirror.Launch())
	awaitInstances(t, oldWeb, "a:80 c:80 ill:80")
	awaitInstances(t, web, "a:80 c:80")

	must.Succeed(t, changeByHTTP(web, "PUT", "c", "ephemeral=false&enabled=false"))
	must.Succeed(t, staying.Register("orders", At("d", nil)))
	awaitInstances(t, web, "d:80")

	// An instance moves after a console has saved the metadata of its copy.
	must.Succeed(t, changeByHTTP(oldWeb, "POST", "moves", ""))
	awaitInstances(t, web, "d:80 moves:80")
	must.Succeed(t, errors.Join(changeByHTTP(web, "PUT", "moves", "metadata=datum.mirror=true"), changeByHTTP(oldWeb, "DELETE", "moves", "")))
	awaitInstances(t, web, "d:80")
	moved := Connect(t, web.Address, clientIP)
	must.Succeed(t, moved.Register("orders", At("moves", nil)))
	awaitInstances(t, oldWeb, "c:80 d:80 ill:80 moves:80")
	moved.Close()

	must.Succeed(t, old.Kill9())
	mirror.AwaitLog(t, "no answer from Nacos")
	// It comes back without its instances, as Nacos does.
	must.Succeed(t, errors.Join(old.Wipe(), old.Restart(), changeByHTTP(oldWeb, "POST", "e", "ephemeral=false")))
	awaitInstances(t, web, "d:80 e:80")
}

func TestACopyStandsInForASilentOriginalUntilThatOneBeats(t *testing.T) {
	t.Parallel()
	web, old := HTTP{Address: Start(t, 1).Member(0).NacosAddress}, HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	must.Succeed(t, changeByHTTP(web, "POST", "a", "healthy=false&metadata=preserved.ip.delete.timeout=600000"))
	must.Succeed(t, Connect(t, old.Address, clientIP).Register("orders", At("a", nil)))
	startMirror(t, old.Address, web.Address)
	must.Happen(t, "a healthy instance", func() bool { return listed(t, web).Hosts[0].Healthy })
	wantBeat(t, web, "a", "", 20404)
}

func TestABeatWithoutAClusterCountsForTheProviderAndNotForACopy(t *testing.T) {
	web, _ := startOne(t)
	old := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	must.Succeed(t, changeByHTTP(web, "POST", "a", "clusterName=near&healthy=false&metadata=preserved.ip.delete.timeout=600000"))
	must.Succeed(t, Connect(t, old.Address, clientIP).Register("orders", At("a", nil)))
	startMirror(t, old.Address, web.Address)
	awaitInstances(t, web, "a:80 a:80")
	wantBeat(t, web, "a", "", 10200)
	for _, host := range listed(t, web).Hosts {
		if !host.Healthy {
			t.Errorf("the beat has missed %+v", host)
		}
	}
}

func TestTheMirrorLeavesTheSwitchOfAProviderOnBothSides(t *testing.T) {
	t.Parallel()
	web, old := HTTP{Address: Start(t, 1).Member(0).NacosAddress}, HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	here, there := Connect(t, web.Address, clientIP), Connect(t, old.Address, clientIP)
	must.Succeed(t, errors.Join(here.Register("orders", At("a", nil)), there.Register("orders", At("a", nil))))
	must.Succeed(t, changeByHTTP(web, "PUT", "a", "enabled=false"))
	startMirror(t, old.Address, web.Address)
	// Each further instance takes a round.
	want := ""
	for _, ip := range []string{"b", "c", "d", "e", "f"} {
		must.Succeed(t, Connect(t, old.Address, clientIP).Register("orders", At(ip, nil)))
		want = strings.TrimSpace(want + " " + ip + ":80")
		awaitInstances(t, web, want)
		here.Close()
	}
}

func TestTheMirrorLeavesOutOnlyTheInstanceThatDatumRefuses(t *testing.T) {
	t.Parallel()
	routes := http.NewServeMux()
	for path, body := range map[string]string{"service/list": `{"doms":["orders"]}`,
		"instance/list": `{"hosts":[{"ip":"odd","port":80,"metadata":{"":"x"}},{"ip":"a","port":80}]}`} {
		routes.HandleFunc("/nacos/v1/ns/"+path, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(body)) })
	}
	source := httptest.NewServer(routes)
	t.Cleanup(source.Close)
	web := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	mirror := startMirror(t, source.Listener.Addr().String(), web.Address)
	awaitInstances(t, web, "a:80")
	mirror.AwaitLog(t, "odd:80")
}

func TestTheMirrorSparesAPersistentProviderThatOvertakesItsCall(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"POST", "DELETE"} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			web, old := HTTP{Address: Start(t, 1).Member(0).NacosAddress}, HTTP{Address: Start(t, 1).Member(0).NacosAddress}
			proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: web.Address})
			var overtaken atomic.Bool
			late := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
				if request.Method == method && strings.HasSuffix(request.URL.Path, "/instance") {
					defer overtaken.Store(changeByHTTP(web, "POST", "a", "ephemeral=false&metadata=own=1") == nil)
				}
				proxy.ServeHTTP(w, request)
			}))
			t.Cleanup(late.Close)
			must.Succeed(t, changeByHTTP(old, "POST", "a", "ephemeral=false"))
			mirror := startMirror(t, old.Address, late.Listener.Addr().String())
			awaitInstances(t, web, "a:80")
			if method == "DELETE" {
				must.Succeed(t, changeByHTTP(old, "DELETE", "a", "ephemeral=false"))
			}
			must.Happen(t, "the provider overtakes the call", overtaken.Load)
			must.Succeed(t, mirror.Kill9())
			var one instance
			must.Succeed(t, web.JSON("GET", instancePath, url.Values{"serviceName": {"orders"}, "ip": {"a"}, "port": {"80"}}, &one))
			if one.Metadata["own"] != "1" {
				t.Errorf("a copy has replaced it: %+v", one)
			}
		})
	}
}

func TestAProviderThatBecomesEphemeralLeavesNoPersistentCopy(t *testing.T) {
	t.Parallel()
	for _, side := range []string{"moves", "stays"} {
		t.Run(side, func(t *testing.T) {
			web, client := startOne(t)
			old := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
			const key = "/nacos/service/public/DEFAULT_GROUP/orders/DEFAULT#a#80"
			stored := func() []*mvccpb.KeyValue {
				return must.Return[*clientv3.GetResponse](t)(client.Get(must.Context(t), key)).Kvs
			}
			must.Succeed(t, changeByHTTP(old, "POST", "a", "ephemeral=false&weight=0.10000000149011612"))
			startMirror(t, old.Address, web.Address)
			must.Happen(t, "the copy", func() bool { return len(stored()) == 1 })
			if value := string(stored()[0].Value); !strings.Contains(value, `"weight":0.10000000149011612,`) {
				t.Errorf("the copy has another weight: %s", value)
			}
			now := map[string]HTTP{"moves": web, "stays": old}[side]
			must.Succeed(t, Connect(t, now.Address, clientIP).Register("orders", At("a", nil)))
			must.Happen(t, "the end of the copy", func() bool { return len(stored()) == 0 })
		})
	}
}

func TestUnderALimitOfRequestsCopiesOutlastTheirSource(t *testing.T) {
	to, client := startOne(t)
	from := Start(t, 1).Member(0)
	connection := Connect(t, from.NacosAddress, clientIP)
	// A copy replaces this instance.
	must.Succeed(t, changeByHTTP(to, "POST", "a", "healthy=false"))
	must.Succeed(t, connection.Register("orders", At("a", nil)))
	for service := range 29 {
		must.Succeed(t, connection.Register(fmt.Sprint("s", service), At("a", nil)))
	}
	mirror := startMirror(t, from.NacosAddress, to.Address)
	mirror.AwaitLog(t, "In step")
	setLimit(t, client, "--requests=1")
	must.Succeed(t, from.Kill9())
	time.Sleep(65 * time.Second)
	if leases := must.Return[*clientv3.LeaseLeasesResponse](t)(client.Leases(must.Context(t))).Leases; len(leases) != 60 {
		t.Errorf("the copies have %d leases", len(leases))
	}
}

func TestACopyOutlastsAChangeThatHasNoRoom(t *testing.T) {
	to, client := startOne(t)
	from := Start(t, 1).Member(0).NacosAddress
	connection := Connect(t, from, clientIP)
	must.Succeed(t, connection.Register("orders", At("a", nil)))
	mirror := startMirror(t, from, to.Address)
	awaitInstances(t, to, "a:80")
	setLimit(t, client, "--bytes=1")
	must.Succeed(t, connection.Register("orders", At("a", Fields{"one": "more"})))
	mirror.AwaitLog(t, "429")
	time.Sleep(65 * time.Second)
	wantInstances(t, to.Address, "a:80")
}

func TestWithoutRoomACopyStillLeavesTheRotation(t *testing.T) {
	to, client := startOne(t)
	from := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	for _, ip := range []string{"offline", "drained", "leaves", "stays"} {
		must.Succeed(t, changeByHTTP(from, "POST", ip, "ephemeral=false"))
	}
	mirror := startMirror(t, from.Address, to.Address)
	awaitInstances(t, to, "drained:80 leaves:80 offline:80 stays:80")
	must.Succeed(t, mirror.Kill9())
	setLimit(t, client, "--bytes=1")
	must.Succeed(t, errors.Join(changeByHTTP(from, "PATCH", "offline", "ephemeral=false&enabled=false"),
		changeByHTTP(from, "PATCH", "drained", "ephemeral=false&weight=0&metadata=why=old"),
		changeByHTTP(from, "DELETE", "leaves", "ephemeral=false"), mirror.Launch()))
	awaitInstances(t, to, "stays:80")
}

func TestRefusedAndEditedCopiesLeaveALimitToTheOtherChanges(t *testing.T) {
	t.Parallel()
	for _, limit := range []string{"--keys=1000", "--keys=1"} {
		t.Run(limit, func(t *testing.T) {
			to, client := startOne(t)
			from := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
			register := func(prefix string) {
				for i := range 20 {
					must.Succeed(t, changeByHTTP(from, "POST", fmt.Sprint(prefix, i), "ephemeral=false"))
				}
			}
			register("edited")
			startMirror(t, from.Address, to.Address)
			must.Happen(t, "the copies", func() bool { return len(listed(t, to).Hosts) == 20 })
			must.Return[Response](t)(to.Call("PUT", instancePath+"/metadata/batch",
				url.Values{"serviceName": {"orders"}, "metadata": {"by=operator"}}, nil))
			administer(t, client, "limit", "set", "few", "--prefix=/nacos/", "--requests=5", limit)
			register("new")
			must.Succeed(t, changeByHTTP(from, "DELETE", "edited9", "ephemeral=false"))
			must.Happen(t, "the copy leaves", func() bool { return !strings.Contains(rotationOf(t, to, "orders"), "edited9") })
		})
	}
}

func TestTheMirrorGivesNacosAnAddressInOnlyOneCluster(t *testing.T) {
	datum, _ := startOne(t)
	nacos := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	must.Succeed(t, errors.Join(changeByHTTP(nacos, "POST", "moves", "ephemeral=false&clusterName=A"),
		changeByHTTP(datum, "POST", "moves", "ephemeral=false&clusterName=B"),
		changeByHTTP(datum, "POST", "twice", "ephemeral=false&clusterName=A"),
		changeByHTTP(datum, "POST", "twice", "ephemeral=false&clusterName=B")))
	mirror := startMirror(t, nacos.Address, datum.Address)
	must.Happen(t, "both warnings", func() bool { return strings.Count(mirror.Log(), "in only one cluster") == 2 })
	awaitInstances(t, nacos, "moves:80 twice:80")
	must.Succeed(t, errors.Join(changeByHTTP(nacos, "DELETE", "moves", "ephemeral=false&clusterName=A"),
		changeByHTTP(datum, "DELETE", "twice", "ephemeral=false&clusterName=A")))
	mirror.AwaitLog(t, "In step")
	wantInstances(t, nacos.Address, "moves:80 twice:80")
}

func TestACopyInNacosKeepsItsClusterWhileItsOriginalLives(t *testing.T) {
	datum, _ := startOne(t)
	nacos := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	must.Succeed(t, changeByHTTP(datum, "POST", "a", "ephemeral=false&clusterName=B"))
	mirror := startMirror(t, nacos.Address, datum.Address)
	awaitInstances(t, nacos, "a:80")
	must.Succeed(t, changeByHTTP(datum, "POST", "a", "ephemeral=false&clusterName=A"))
	mirror.AwaitLog(t, "in only one cluster")
	must.Succeed(t, changeByHTTP(nacos, "GET", "a", "clusterName=B"))
	wantInstances(t, nacos.Address, "a:80")
}

func TestTheMirrorLeavesOutAServiceThatVersion1CannotName(t *testing.T) {
	datum, _ := startOne(t)
	nacos := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	connection := Connect(t, datum.Address, clientIP)
	must.Succeed(t, errors.Join(connection.Register("orders", At("a", nil)), connection.Register("orders ", At("b", nil))))
	mirror := startMirror(t, nacos.Address, datum.Address)
	mirror.AwaitLog(t, "ends with a blank")
	awaitInstances(t, nacos, "a:80")
}
