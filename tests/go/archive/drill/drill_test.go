// SPDX-License-Identifier: Apache-2.0

// Package drill switches between two sites, while applications on the Go and Java libraries run.
package drill

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// As in the manual.
const rootPassword = "drill"

func TestTwoSites(t *testing.T) {
	built := buildPrograms(t)
	for name, test := range map[string]func(*testing.T){
		"drill": built.runDrill, "lagging standby": built.runLaggingStandby, "lost writes": built.runLostWrites,
		"fence": built.runFence, "outdated password": built.runOutdatedPassword,
	} {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t) })
	}
}

func (p programs) runDrill(t *testing.T) {
	manual := openManual(t)
	a, b := manual.site(1), manual.site(2)
	manual.next("auth enable")
	apps := p.start(t, slices.Concat(a, b), "root", rootPassword)
	client := connect(t, a[0])
	load := startLoad(t, client, "first")
	apps.have("stale=false last=first-.*")
	load.goesOn()
	archived := read(t, client, "/shop/last").Header.Revision
	awaitStandby(t, archived, "--endpoints="+b[0], "--user=root:"+rootPassword)

	manual.next("kill -9")
	client.Close() // or its writes would wait for the site
	first := load.stop()
	apps.have("stale=true last=first-.*")
	apps.say(usesStandby)

	var kept int64
	_, promise, _ := strings.Cut(manual.next("standby promote"), "all writes up to revision ")
	if _, err := fmt.Sscanf(promise, "%d", &kept); err != nil || kept < archived {
		t.Fatalf("the standby had revision %d, but the promotion names %q", archived, promise)
	}
	client = connect(t, b[0])
	apps.areCurrentWith(client)
	load = startLoad(t, client, "second")

	manual.next("member add")
	members := must.Return[*clientv3.MemberListResponse](t)(client.MemberList(t.Context())).Members
	if len(members) != 3 || members[0].IsLearner || members[1].IsLearner || members[2].IsLearner {
		t.Fatalf("the members are %v, want three voters", members)
	}
	load.goesOn()
	apps.have("stale=false last=second-.*")

	manual.next("hand-over")
	second := load.stop()
	if _, err := load.progress(); err == nil || !strings.Contains(err.Error(), "fenced") {
		t.Fatalf("the load has ended with %v, want the fence", err)
	}
	client = connect(t, a[0])
	apps.areCurrentWith(client)
	load = startLoad(t, client, "third")
	load.goesOn()
	third := load.stop()
	apps.areCurrentWith(client)

	checkRevisionsRise(t, first, second, third)
	maps.DeleteFunc(first, func(_ string, revision int64) bool { return revision > kept })
	checkStored(t, client, first, second, third)
	manual.next("kill")
	if len(manual.blocks) > 0 {
		t.Errorf("these blocks have not run: %q", manual.blocks)
	}
}

func connect(t *testing.T, endpoint string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Username: "root",
		Password: rootPassword, DialTimeout: must.Patience, Logger: zap.NewNop()})
	must.Succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func read(t *testing.T, client *clientv3.Client, prefix string) *clientv3.GetResponse {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), must.Patience)
	defer cancel()
	return must.Return[*clientv3.GetResponse](t)(client.Get(ctx, prefix, clientv3.WithPrefix()))
}

func (a applications) areCurrentWith(client *clientv3.Client) {
	a.Helper()
	a.have("stale=false last=" + string(read(a.T, client, "/shop/last").Kvs[0].Value))
}

// Each cluster must begin above all that the one before has acknowledged, also the lost writes.
func checkRevisionsRise(t *testing.T, clusters ...map[string]int64) {
	var last int64
	for number, writes := range clusters {
		for _, revision := range slices.Sorted(maps.Values(writes)) {
			if revision <= last {
				t.Fatalf("cluster %d has used revision %d after %d", number+1, revision, last)
			}
			last = revision
		}
	}
}

func checkStored(t *testing.T, client *clientv3.Client, clusters ...map[string]int64) {
	stored := map[string]int64{}
	for _, datum := range read(t, client, "/load/").Kvs {
		stored[string(datum.Key)] = datum.ModRevision
	}
	for _, writes := range clusters {
		for key, revision := range writes {
			if stored[key] != revision {
				t.Fatalf("%s was acknowledged at revision %d, and now has %d", key, revision, stored[key])
			}
		}
	}
}
