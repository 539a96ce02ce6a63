// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const churnQuota, churnBytes = 8 << 20, 12_000

func TestChurnOfSeveralQuotasCostsOnlyItsOwnHistory(t *testing.T) {
	t.Parallel()
	const quietService = "/nacos/service/public/DEFAULT_GROUP/quiet/+service"
	for name, c := range map[string]struct {
		turn   func(connection *GRPC, i int) error
		others []string
	}{
		"one service": {func(connection *GRPC, i int) error {
			return connection.Register("orders", At(fmt.Sprint("pod-", i), Fields{"large": randomText(churnBytes)}))
		}, []string{quietService}},
		"many services": {func(connection *GRPC, i int) error {
			return connection.Register(fmt.Sprint("s", i%100), At("a", Fields{"large": randomText(churnBytes)}))
		}, nil},
		"one configuration": {func(connection *GRPC, _ int) error {
			return connection.Publish(Named("busy"), randomText(churnBytes), nil)
		}, []string{quietService}},
	} {
		t.Run(name, func(t *testing.T) {
			web, client := startOne(t, fmt.Sprint("--quota-backend-bytes=", churnQuota))
			others := append(c.others, "/app/pool", Named("busy2").Key())
			putAll := func(value string) int64 {
				for _, key := range others {
					must.Return[*clientv3.PutResponse](t)(client.Put(must.Context(t), key, value))
				}
				return revisionOf(t, client)
			}
			good := putAll("good")
			putAll("bad")
			connection := Connect(t, web.Address, clientIP)
			for i := range must.Repetitions(3, 10) * churnQuota / churnBytes {
				must.Succeed(t, c.turn(connection, i))
			}
			for _, key := range others {
				launcher.Datumctl{Endpoints: client.Endpoints()[:1]}.Output(t, "rollback", key, fmt.Sprint("--to=", good), "--yes")
				var values string
				for events := client.Watch(must.Context(t), key, clientv3.WithRev(good+1)); values != "badgood"; {
					response, isOpen := <-events
					if !isOpen || response.Err() != nil {
						t.Fatalf("the watch of %s ends after %q: %v", key, values, response.Err())
					}
					for _, event := range response.Events {
						values += string(event.Kv.Value)
					}
				}
			}
			// A watcher of the busy keys must not miss their changes silently.
			for response := range client.Watch(must.Context(t), "/nacos/", clientv3.WithPrefix(), clientv3.WithRev(good)) {
				if !errors.Is(response.Err(), rpctypes.ErrCompacted) {
					t.Fatalf("%d events, and %v", len(response.Events), response.Err())
				}
				return
			}
			t.Error("the watch of all has no answer")
		})
	}
}

// The soak compacts, and so never comes near its quota.
func TestMembersAgreeAfterKillsDuringTrims(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 3, fmt.Sprint("--quota-backend-bytes=", churnQuota), "--log-reserve-bytes=1")
	client := must.Return[*clientv3.Client](t)(cluster.Connect(cluster.Endpoints()...))
	defer client.Close()
	good := must.Return[*clientv3.PutResponse](t)(client.Put(must.Context(t), "/app/pool", "good")).Header.Revision
	must.Return[*clientv3.PutResponse](t)(client.Put(must.Context(t), "/app/pool", "bad"))
	for range must.Repetitions(2, 10) {
		victim := must.Return[*launcher.Member](t)(cluster.Leader(must.Context(t)))
		web := HTTP{Address: must.Return[*launcher.Member](t)(cluster.Follower(must.Context(t))).NacosAddress}
		publish := func(context.Context) error { return web.Publish(Named("busy"), randomText(churnQuota/100), nil) }
		for i := range 200 {
			if i == 100 {
				must.Succeed(t, victim.Kill9())
				must.Recover(t, "a new leader", publish)
			}
			must.Succeed(t, publish(t.Context()))
		}
		must.Succeed(t, victim.Restart())
		must.Return[int64](t)(fault.CheckEqual(must.Context(t), cluster, func(_, _, _ string) {}))
		own := must.Return[*clientv3.Client](t)(victim.Connect())
		past := must.Return[*clientv3.GetResponse](t)(own.Get(must.Context(t), "/app/pool", clientv3.WithRev(good)))
		own.Close()
		if string(past.Kvs[0].Value) != "good" || strings.Contains(victim.Log(), "state lost") {
			t.Fatalf("%v\n%s", past.Kvs, victim.LogTail(20))
		}
	}
}

func TestABusyNamespaceLeavesTheRetainedHistoryOfAnother(t *testing.T) {
	t.Parallel()
	for name, turn := range map[string]func(web HTTP, i int) error{
		"many with few versions": func(web HTTP, i int) error {
			return web.Publish(Config{fmt.Sprint(i % 100), "g", "dev"}, randomText(churnBytes), nil)
		},
		"a service in a crowded store": func(web HTTP, i int) error {
			if i < churnQuota/churnBytes*38/100 {
				return web.Publish(Config{fmt.Sprint(i), "g", "dev"}, randomText(churnBytes), nil)
			}
			_, err := web.Call("POST", "/nacos/v1/ns/instance", url.Values{"serviceName": {"orders"}, "ip": {"a"},
				"port": {"80"}, "ephemeral": {"false"}, "metadata": {"large=" + randomText(churnBytes/10)}}, nil)
			return err
		},
		"short lives": func(web HTTP, i int) error {
			config := Config{fmt.Sprint(i), "g", "dev"}
			return errors.Join(web.Publish(config, randomText(churnBytes), nil), web.Remove(config))
		},
	} {
		t.Run(name, func(t *testing.T) {
			web, _ := startOne(t, fmt.Sprint("--quota-backend-bytes=", churnQuota))
			quiet := Config{"quiet", "g", "prod"}
			for range 20 {
				must.Succeed(t, web.Publish(quiet, randomText(churnBytes), nil))
			}
			for i := range 2 * churnQuota / churnBytes {
				must.Succeed(t, turn(web, i))
			}
			var history struct{ Data struct{ TotalCount int } }
			must.Succeed(t, web.JSON("GET", "/nacos/v2/cs/history/list", quiet.Parameters(), &history))
			if history.Data.TotalCount != 20 {
				t.Errorf("%d of 20 versions are left", history.Data.TotalCount)
			}
		})
	}
}
