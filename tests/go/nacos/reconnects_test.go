// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestAClientWithoutAStreamMustReconnect(t *testing.T) {
	web, _ := startOne(t)
	client := must.Return[*GRPC](t)(Open(web.Address))
	defer client.Close()
	if err := client.Call("HealthCheckRequest", Fields{}, nil); status.Code(err) != codes.Unavailable {
		t.Errorf("the health check gets %v", err)
	}
	must.Succeed(t, client.Call("ServiceQueryRequest", orders(Fields{}), nil))
	python := must.Return[*GRPC](t)(Open(web.Address, grpc.WithUserAgent("grpc-python-asyncio/1.66.1")))
	defer python.Close()
	must.Succeed(t, python.Call("ServiceQueryRequest", orders(Fields{}), nil))
}

// Two reconnects would cancel each other's tasks.
func TestPythonsClientWithoutAStreamReconnectsOnce(t *testing.T) {
	web, _ := startOne(t)
	const check, query = "HealthCheckRequest", "ServiceQueryRequest"
	for _, first := range []string{check, query, "SubscribeServiceRequest"} {
		python := must.Return[*GRPC](t)(Open(web.Address, grpc.WithUserAgent("grpc-python-asyncio/1.66.1")))
		defer python.Close()
		reconnects := func(call string) bool {
			err := python.Call(call, orders(Fields{"requestId": "", "module": ""}), nil)
			if status.Code(err) != codes.Unavailable && CodeOf(err) != 301 {
				t.Fatalf("%s gets %v", call, err)
			}
			return (call == check) == (status.Code(err) == codes.Unavailable)
		}
		if got := []bool{reconnects(first), reconnects(check), reconnects(query)}; !slices.Equal(got, []bool{true, false, false}) {
			t.Errorf("%s, a check and a query start a reconnect: %v", first, got)
		}
		if first == check {
			must.Happen(t, "a client that has missed the error gets it again", func() bool { return reconnects(query) })
		}
	}
}

func TestPythonsClientMayCallBeforeItsStreamArrives(t *testing.T) {
	web, _ := startOne(t)
	python := must.Return[*GRPC](t)(Open(web.Address, grpc.WithUserAgent("grpc-python-asyncio/1.66.1")))
	defer python.Close()
	ofClient := orders(Fields{"requestId": "", "module": ""})
	must.Succeed(t, python.Call("ServerCheckRequest", ofClient, nil))
	answer := make(chan error, 1)
	go func() { answer <- python.Call("ServiceQueryRequest", ofClient, nil) }()
	time.Sleep(100 * time.Millisecond)
	must.Succeed(t, errors.Join(python.SetUp(clientIP), <-answer))
}

func TestAClientThatStartsWithAnOldTokenOrWithoutARightMustReconnect(t *testing.T) {
	t.Parallel()
	cluster, root := startWithRights(t, 1)
	team := must.Return[HTTP](t)(HTTP{Address: cluster.Member(0).NacosAddress}.LogIn("team", launcher.Password))
	connect := func(token string) *GRPC {
		client := Connect(t, team.Address, clientIP)
		client.Token = token
		return client
	}
	bystander, withoutRight := connect(team.Token), connect(team.Token)
	wantCode(t, "register", bystander.Register("other", At("a", nil)), 403)
	wantCode(t, "register", withoutRight.Register("orders", At("a", nil)), 403)
	batch, far := connect(team.Token), At("a", nil)
	far["clusterName"] = "far"
	wantCode(t, "batch", batch.Register("orders", At("a", nil), far), 403)
	provider, consumer := connect("old"), connect("old")
	wantCode(t, "register", provider.Register("orders", At("a", nil)), 403)
	wantCode(t, "subscribe", consumer.Call("SubscribeServiceRequest", Fields{"serviceName": "orders", "subscribe": true}, nil), 403)
	awaitEnd := func(name string, client *GRPC) {
		select {
		case push, isOpen := <-client.Pushes:
			if isOpen {
				t.Errorf("the %s gets %s", name, push.Type)
			}
		case <-time.After(Patience):
			t.Fatalf("the stream of the %s stays open", name)
		}
	}
	awaitEnd("provider", provider)
	awaitEnd("consumer", consumer)
	must.Succeed(t, withoutRight.Call("HealthCheckRequest", Fields{}, nil))
	grantServices(t, root, "public/DEFAULT_GROUP/orders/DEFAULT#")
	awaitEnd("client that has got its right", withoutRight)
	must.Succeed(t, batch.Call("HealthCheckRequest", Fields{}, nil))
	grantServices(t, root, "public/DEFAULT_GROUP/orders/far#")
	awaitEnd("client that has got a right for each cluster", batch)
	must.Succeed(t, bystander.Call("HealthCheckRequest", Fields{}, nil))
}

func TestAMemberWarnsOfClientsThatShareAConnection(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	warns := func() bool { return strings.Contains(member.Log(), "nacos clients may share a connection") }
	pooled := Connect(t, member.NacosAddress, clientIP)
	must.Succeed(t, pooled.Register("orders", At("a", nil)))
	must.Succeed(t, Connect(t, member.NacosAddress, clientIP).Register("orders", At("b", nil)))
	if warns() {
		t.Fatal("it warns of two connections")
	}
	must.Succeed(t, (&GRPC{connection: pooled.connection, Pushes: make(chan Payload, 1)}).SetUp(clientIP))
	must.Happen(t, "the warning", warns)
}

func TestAnInstanceOutlastsASecondReconnect(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	must.Succeed(t, Connect(t, member.NacosAddress, clientIP).Register("orders", At("a", nil), At("b", nil)))
	must.Succeed(t, member.Restart())
	python := must.Return[*GRPC](t)(Open(member.NacosAddress))
	python.Version = "Nacos-Python-Client:v3.2.0"
	must.Succeed(t, python.SetUp(clientIP))
	must.Succeed(t, python.Register("orders", At("a", nil)))
	python.Close()
	java := Connect(t, member.NacosAddress, clientIP)
	must.Succeed(t, java.Register("orders", At("b", nil)))
	closed := time.Now()
	java.Close()
	awaitInstances(t, HTTP{Address: member.NacosAddress}, "a:80")
	if stayed := time.Since(closed); stayed < 6*time.Second {
		t.Errorf("Java's instance has left after %v", stayed)
	}
}

func TestOnlyWhatAReconnectRepeatsPassesALimitOfRequests(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	client := must.Return[*clientv3.Client](t)(member.Connect())
	defer client.Close()
	must.Succeed(t, registerInMany(Connect(t, member.NacosAddress, clientIP)))
	setLimit(t, client, "--requests=1")
	must.Succeed(t, member.Restart())
	connection := Connect(t, member.NacosAddress, clientIP)
	must.Succeed(t, registerInMany(connection))
	for range 10 {
		must.Succeed(t, connection.Call("SubscribeServiceRequest", orders(Fields{"subscribe": true}), nil))
	}
	if refused := refusalsOfLimit(member); refused != 0 {
		t.Errorf("the limit has refused %v calls", refused)
	}
	must.Happen(t, "a change counts", func() bool {
		_ = connection.Register("s0", At("a", Fields{"at": time.Now().String()}))
		return refusalsOfLimit(member) > 0
	})
}

// rawHeader passes the check of names that gRPC makes for other metadata.
type rawHeader string

func (name rawHeader) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{string(name): "1"}, nil
}

func (rawHeader) RequireTransportSecurity() bool { return false }

func TestAClientCannotMarkItsCallsAsUncounted(t *testing.T) {
	_, client := startOne(t)
	setLimit(t, client, "--requests=1")
	kv := etcdserverpb.NewKVClient(client.ActiveConnection())
	for _, mark := range []rawHeader{"datum\nuncounted", "datum-uncounted"} {
		must.Happen(t, "a marked call fails", func() bool {
			_, err := kv.Put(must.Context(t), &etcdserverpb.PutRequest{Key: []byte("/nacos/x")}, grpc.PerRPCCredentials(mark))
			return err != nil
		})
	}
}

func TestATakeoverWithoutTheRightCountsTowardsALimit(t *testing.T) {
	t.Parallel()
	cluster, root := startWithRights(t, 1)
	member := cluster.Member(0)
	connect := func(user string) *GRPC {
		connection := Connect(t, member.NacosAddress, clientIP)
		connection.Token = must.Return[HTTP](t)(HTTP{Address: member.NacosAddress}.LogIn(user, launcher.Password)).Token
		return connection
	}
	grantServices(t, root, "public/DEFAULT_GROUP/s")
	earlier := connect("root")
	must.Succeed(t, earlier.Register("orders", At("a", nil)))
	must.Succeed(t, registerInMany(earlier))
	must.Succeed(t, member.Restart())
	must.Return[*clientv3.AuthDisableResponse](t)(root.AuthDisable(must.Context(t)))
	setLimit(t, root, "--requests=1")
	must.Return[*clientv3.AuthEnableResponse](t)(root.AuthEnable(must.Context(t)))
	stranger := connect("team")
	must.Happen(t, "the limit refuses", func() bool {
		if stranger.Register("orders", At("a", nil)) == nil {
			t.Fatal("the stranger has registered")
		}
		return refusalsOfLimit(member) > 0
	})
	refused := refusalsOfLimit(member)
	must.Succeed(t, stranger.Register("s0", At("a", nil)))
	must.Succeed(t, stranger.Register("s1", At("a", nil)))
	if refusalsOfLimit(member) != refused {
		t.Error("its other takeovers count too")
	}
}

func registerInMany(connection *GRPC) error {
	for service := range 200 {
		if err := connection.Register(fmt.Sprint("s", service), At("a", nil)); err != nil {
			return err
		}
	}
	return nil
}

func refusalsOfLimit(member *launcher.Member) float64 {
	// The metric appears with the first refusal.
	refusals, _ := member.Metric(`datum_limit_refusals_total{limit="few"}`)
	return refusals
}
