// SPDX-License-Identifier: Apache-2.0

package users

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// handled returns how many calls of a method the first member has ended with this code.
func (g *guarded) handled(method, code string) int {
	answer, err := http.Get(g.Member(0).ClientURL + "/metrics")
	must.Succeed(g.t, err)
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	must.Succeed(g.t, err)
	for line := range strings.Lines(string(page)) {
		if strings.HasPrefix(line, "grpc_server_handled_total{") &&
			strings.Contains(line, `"`+method+`"`) && strings.Contains(line, `"`+code+`"`) {
			count, err := strconv.Atoi(strings.Fields(line)[1])
			must.Succeed(g.t, err)
			return count
		}
	}
	return 0
}

// clientv3 logs in again and repeats a refused KeepAlive every 500 ms, without end. That must cost
// the server less than 1 ms of CPU time a second for each client.
func TestEndlessRetriesCostLittle(t *testing.T) {
	const clients, seconds = 50, 6
	g := guard(t, launcher.ForTest(t, 1))
	lease, err := g.root.Grant(g.ctx, 600)
	must.Succeed(g.t, err)
	_, err = g.root.Put(g.ctx, "foreign", "1", clientv3.WithLease(lease.ID))
	must.Succeed(g.t, err)
	var all []*clientv3.Client
	for i := 0; i < clients; i++ {
		all = append(all, g.as("limited", g.Endpoints()...))
	}
	used := func() time.Duration {
		total, err := g.Member(0).CPUTime()
		must.Succeed(g.t, err)
		return total
	}
	measure := func() time.Duration {
		before := used()
		time.Sleep(seconds * time.Second)
		return used() - before
	}
	quiet := measure()
	earlierLogins := g.handled("Authenticate", "OK")
	for _, client := range all {
		if _, err := client.KeepAlive(g.ctx, lease.ID); err != nil {
			t.Fatal(err)
		}
	}
	cost := measure() - quiet
	logins := g.handled("Authenticate", "OK") - earlierLogins
	refusals := g.handled("LeaseKeepAlive", "PermissionDenied")
	// A client tries about ten times, and less often on a busy machine.
	if min(logins, refusals) < 3*clients {
		t.Fatalf("the clients do not retry: %d logins, %d refusals", logins, refusals)
	}
	each := cost / (clients * seconds)
	t.Logf("%v of CPU time a second for each client; %d logins, %d refusals", each, logins, refusals)
	if each > time.Millisecond {
		t.Errorf("refused clients cost too much")
	}
}
