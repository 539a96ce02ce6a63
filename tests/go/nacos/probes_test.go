// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// A provider is a persistent instance of "orders" with a listener on loopback.
type provider struct {
	http.Server
	connections atomic.Int64
	isIll       atomic.Bool
	address     string
}

type connectionKey struct{}

func startProvider(t *testing.T, web HTTP, ip, cluster string) *provider {
	port := must.Return[[]int](t)(launcher.FreePorts(1))[0]
	p := &provider{address: fmt.Sprint(ip, ":", port)}
	p.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusEarlyHints)
		_, _ = r.Context().Value(connectionKey{}).(net.Conn).Write([]byte("HTTP/1.1 102 Processing\n\n"))
		if p.isIll.Load() || r.URL.Path != "/up" || r.Header.Get("Probe") != "a:b" || r.UserAgent() == "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	p.ConnContext = func(ctx context.Context, connection net.Conn) context.Context {
		return context.WithValue(ctx, connectionKey{}, connection)
	}
	p.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			p.connections.Add(1)
		}
	}
	listener := must.Return[net.Listener](t)(net.Listen("tcp", p.address))
	go func() { _ = p.Serve(listener) }()
	t.Cleanup(func() { p.Close() })
	must.Succeed(t, changeByHTTP(web, "POST", ip, fmt.Sprint("ephemeral=false&clusterName=", cluster, "&port=", port)))
	return p
}

func setChecker(web HTTP, cluster, checker string) error {
	_, err := web.Call("PUT", "/nacos/v1/ns/cluster", url.Values{"serviceName": {"orders"}, "clusterName": {cluster},
		"checkPort": {"80"}, "useInstancePort4Check": {"true"}, "healthChecker": {checker}}, nil)
	return err
}

func TestProbesFollowTheInstancesOfTheListedNetworks(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 3, "--nacos-probe-networks=127.0.0.0/30")
	member := must.Return[*launcher.Member](t)(cluster.Follower(t.Context()))
	web := HTTP{Address: member.NacosAddress}
	awaitHealthy := func(healthy int) {
		t.Helper()
		must.Happen(t, fmt.Sprint(healthy, " are healthy"), func() bool {
			var list service
			return web.JSON("GET", instancePath+"/list", url.Values{"serviceName": {"orders"}, "healthyOnly": {"true"}}, &list) == nil &&
				len(list.Hosts) == healthy &&
				must.Return[float64](t)(member.Metric(`datum_nacos_instances{state="unhealthy"}`)) == float64(5-healthy)
		})
	}
	byTCP := startProvider(t, web, "127.0.0.2", "tcp")
	must.Succeed(t, errors.Join(setChecker(web, "none", `{"type":"NONE"}`),
		setChecker(web, "http", `{"type":"HTTP","path":"/up#top","headers":"Other:1|Probe:a:b"}`)))
	for _, checker := range []string{`{"type":"MYSQL"}`, `{"type":"HTTP","path":"/ a"}`, `{"type":"HTTP","headers":"a:b\r\nc:d"}`, "{"} {
		wantCode(t, checker, setChecker(web, "http", checker), 400)
	}
	byHTTP := startProvider(t, web, "127.0.0.3", "http")
	unprobed := []*provider{startProvider(t, web, "127.0.0.4", "tcp"), startProvider(t, web, "127.0.0.2", "none"),
		startProvider(t, web, "localhost", "tcp")}

	gateway := launcher.Gateway{URL: member.ClientURL, Client: http.DefaultClient}
	must.Succeed(t, gateway.Call(t.Context(), "/v3/maintenance/alarm", launcher.Object{"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": "1"}, nil))
	wantCode(t, "a write under the alarm", changeByHTTP(web, "POST", "a", "ephemeral=false"), 429)
	must.Succeed(t, byTCP.Close())
	awaitHealthy(4)
	byHTTP.isIll.Store(true)
	awaitHealthy(3)
	must.Succeed(t, must.Return[*launcher.Member](t)(cluster.Leader(t.Context())).Kill9())
	byHTTP.isIll.Store(false)
	awaitHealthy(4)
	for _, p := range unprobed {
		if p.connections.Load() > 0 {
			t.Errorf("%s was probed", p.address)
		}
	}
}

func TestAProbeFollowsRedirectsOnlyOnItsOwnServer(t *testing.T) {
	t.Parallel()
	web := HTTP{Address: Start(t, 1, "--nacos-probe-networks=127.0.0.1").Member(0).NacosAddress}
	must.Return[Response](t)(web.Call("POST", "/nacos/v1/ns/service", url.Values{"serviceName": {"orders"}}, nil))
	must.Succeed(t, setChecker(web, "DEFAULT", `{"type":"HTTP","path":"/a/health?x=/"}`))
	wanted := map[int]bool{}
	locations := map[string]bool{"up#top": true, "gone?at=1:2": false, "/again": true, "/a/health": false, "": false,
		"http://HOST": false, "http://HOST?a=/up": false, "/a/gone x": true}
	for server, isOwn := range map[string]bool{"": true, "http://HOST": true, "HTTP://HOST": true, "//HOST": true,
		"https://HOST": false, "http://127.0.0.1": false, "//127.0.0.2": false, "http://HOST@127.0.0.2": false} {
		locations[server+"/a/up"], locations[server+"/gone"] = true, !isOwn
	}
	for location, passes := range locations {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			next, moves := map[string]string{"/a/health": strings.Replace(location, "HOST", r.Host, 1), "/again": "a/up"}[r.URL.Path]
			if moves {
				w.Header().Set("Location", next)
				w.WriteHeader(http.StatusMovedPermanently)
			} else if r.URL.Path != "/a/up" {
				w.WriteHeader(http.StatusNotFound)
			}
		}))
		t.Cleanup(server.Close)
		port := int(netip.MustParseAddrPort(server.Listener.Addr().String()).Port())
		wanted[port] = passes
		must.Succeed(t, changeByHTTP(web, "POST", "127.0.0.1", fmt.Sprint("ephemeral=false&port=", port, "&healthy=", !passes)))
	}
	must.Happen(t, "each has changed its health", func() bool {
		var all struct{ List []instance }
		must.Succeed(t, web.JSON("GET", "/nacos/v1/ns/catalog/instances", url.Values{"serviceName": {"orders"}, "pageNo": {"1"}, "pageSize": {"99"}}, &all))
		return len(all.List) == len(wanted) && !slices.ContainsFunc(all.List, func(one instance) bool { return one.Healthy != wanted[one.Port] })
	})
}

func TestProbesHaveABoundedRate(t *testing.T) {
	t.Parallel()
	begin := time.Now()
	member := Start(t, 1, "--nacos-probe-networks=127.0.0.0/8").Member(0)
	port := must.Return[[]int](t)(launcher.FreePorts(1))[0]
	const instances = 2000
	// Several writers share their syncs.
	var writers sync.WaitGroup
	failures := make([]error, 20)
	for w := range failures {
		writers.Go(func() {
			for i := 0; i < instances/len(failures) && failures[w] == nil; i++ {
				failures[w] = changeByHTTP(HTTP{Address: member.NacosAddress}, "POST", fmt.Sprint("127.1.", w, ".", i), fmt.Sprint("ephemeral=false&port=", port))
			}
		})
	}
	writers.Wait()
	must.Succeed(t, errors.Join(failures...))
	must.Happen(t, "all are unhealthy", func() bool {
		return must.Return[float64](t)(member.Metric(`datum_nacos_instances{state="unhealthy"}`)) == instances
	})
	if probes := must.Return[float64](t)(member.Metric(`datum_nacos_probes_total{result="failed"}`)); probes > 200*time.Since(begin).Seconds() {
		t.Errorf("%v probes in %v", probes, time.Since(begin))
	}
}
