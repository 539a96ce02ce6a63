// SPDX-License-Identifier: Apache-2.0

package users

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// others is the work of clients that no limit concerns. Each part must go on all the time.
type others struct {
	*testing.T
	ctx       context.Context
	group     sync.WaitGroup
	puts      atomic.Int64
	renewals  atomic.Int64
	elections atomic.Int64
}

// run repeats the work until the context ends, and counts.
func (o *others) run(count *atomic.Int64, work func() error) {
	o.group.Add(1)
	go func() {
		defer o.group.Done()
		for o.ctx.Err() == nil {
			if err := work(); err == nil {
				count.Add(1)
			} else if o.ctx.Err() == nil {
				o.Errorf("others must not be refused: %v", err)
				return
			}
			time.Sleep(5 * time.Millisecond)
		}
	}()
}

func (o *others) start(ann, bob *clientv3.Client) {
	o.run(&o.puts, func() error {
		_, err := bob.Put(o.ctx, "bob/key", "value")
		return err
	})
	// The same user who reaches the limits keeps her lease and wins elections.
	lease, err := ann.Grant(o.ctx, 5)
	if err != nil {
		o.Fatal(err)
	}
	o.run(&o.renewals, func() error {
		renewed, err := ann.KeepAliveOnce(o.ctx, lease.ID)
		if err == nil && renewed.TTL != 5 {
			err = fmt.Errorf("a TTL of %d", renewed.TTL)
		}
		return err
	})
	election := electionpb.NewElectionClient(ann.ActiveConnection())
	o.run(&o.elections, func() error {
		won, err := election.Campaign(o.ctx, &electionpb.CampaignRequest{Name: []byte("ann/election"),
			Lease: int64(lease.ID), Value: []byte("ann")})
		if err != nil {
			return err
		}
		_, err = election.Proclaim(o.ctx, &electionpb.ProclaimRequest{Leader: won.Leader,
			Value: []byte("a longer value")})
		if err != nil {
			return err
		}
		_, err = election.Resign(o.ctx, &electionpb.ResignRequest{Leader: won.Leader})
		return err
	})
}

// goOn waits until each part has made progress.
func (o *others) goOn() {
	o.Helper()
	for name, count := range map[string]*atomic.Int64{"puts": &o.puts, "renewals": &o.renewals,
		"elections": &o.elections} {
		for before := count.Load(); count.Load() < before+3; time.Sleep(time.Millisecond) {
			if o.ctx.Err() != nil || o.Failed() {
				o.Fatalf("no more %s", name)
			}
		}
	}
}

func refusedBy(err error, limit, maximum string) bool {
	return status.Code(err) == codes.ResourceExhausted && strings.HasSuffix(status.Convert(err).Message(),
		fmt.Sprintf("datum: limit %q: more than %s", limit, maximum))
}

func TestOneUserReachesEachLimitWhileOthersGoOn(t *testing.T) {
	cluster := launcher.ForTest(t, 3, "--bcrypt-cost=4")
	g := guard(t, cluster)
	g.addWriter("ann")
	g.addWriter("bob")
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	ann, bob := g.as("ann", cluster.Endpoints()[0]), g.as("bob", cluster.Endpoints()...)
	all := &others{T: t, ctx: ctx}
	defer all.group.Wait()
	defer cancel()
	all.start(ann, bob)
	all.goOn()
	set := func(arguments string) { ctl(t, cluster, login("root")+" limit set "+arguments) }
	put := func(key, value string) error {
		_, err := ann.Put(ctx, key, value)
		return err
	}

	set("keys --user=ann --prefix=ann/data/ --keys=10")
	for i := 0; i < 10; i++ {
		if err := put(fmt.Sprint("ann/data/", i), "1234"); err != nil {
			t.Fatal(err)
		}
	}
	if err := put("ann/data/more", ""); !refusedBy(err, "keys", "10 keys") {
		t.Fatal(err)
	}
	all.goOn()
	if _, err := ann.Delete(ctx, "ann/data/0"); err != nil {
		t.Fatal(err)
	}
	if err := put("ann/data/more", "1234"); err != nil {
		t.Fatalf("the delete made room: %v", err)
	}

	set("bytes --user=ann --prefix=ann/large/ --bytes=1000")
	if err := put("ann/large/1", strings.Repeat("v", 900)); err != nil {
		t.Fatal(err)
	}
	if err := put("ann/large/2", strings.Repeat("v", 900)); !refusedBy(err, "bytes", "1000 bytes") {
		t.Fatal(err)
	}
	all.goOn()

	electAboveLimits(g, ann, all)

	set("requests --user=ann --requests=20")
	served, refused := 0, 0
	begin := time.Now()
	for refused < 100 {
		if _, err := ann.Get(ctx, "ann/data/1"); err == nil {
			served++
		} else if refusedBy(err, "requests", "20 requests a second") {
			refused++
		} else {
			t.Fatal(err)
		}
	}
	if allowed := 21 + int(20*time.Since(begin).Seconds()); served > allowed {
		t.Errorf("%d requests were served, and %d are allowed", served, allowed)
	}
	all.goOn()

	checkList(t, cluster)
}

// Ann uses up a limit that covers the keys of her election. Her puts there are refused, but she
// still wins.
func electAboveLimits(g *guarded, ann *clientv3.Client, all *others) {
	_, err := ann.Put(g.ctx, "ann/election-notes", "1234")
	must.Succeed(g.t, err)
	for _, unit := range []string{"key", "byte"} {
		ctl(g.t, g.Cluster, login("root")+" limit set full --user=ann --prefix=ann/election --"+unit+"s=1")
		if _, err := ann.Put(g.ctx, "ann/election/1", "ann"); !refusedBy(err, "full", "1 "+unit) {
			g.t.Fatalf("a put above the limit of 1 %s: %v", unit, err)
		}
		all.goOn()
	}
	ctl(g.t, g.Cluster, login("root")+" limit remove full")
}

func checkList(t *testing.T, cluster *launcher.Cluster) {
	t.Helper()
	want := `bytes, ann, "ann/large/", -, 911 of 1000, -
keys, ann, "ann/data/", 10 of 10, -, -
requests, ann, -, -, -, 20`
	if list := ctl(t, cluster, login("root")+" limit list"); list != want {
		t.Errorf("%s\nwant\n%s", list, want)
	}
	if output, done := datumctl(t, cluster, login("ann"), "limit", "remove", "keys"); done ||
		!strings.Contains(output, "permission denied") {
		t.Errorf("ann removes her own limit: %s", output)
	}
	ctl(t, cluster, login("root")+" limit remove keys")
}
