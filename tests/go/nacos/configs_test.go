// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestAConfigurationIsPublishedChangedAndRemoved(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, func(t *testing.T, protocol string, cluster *launcher.Cluster) {
		client, config := clientOf(t, protocol, cluster.Member(0), clientIP), Named("app.yaml")
		wantContent(t, client, config, "")
		wantDiffering(t, client, Known{config, ""})
		l := listen(t, protocol, config, cluster.Member(0))

		must.Succeed(t, client.Publish(config, "one", With{"type": "yaml"}))
		if value := wantContent(t, client, config, "one"); value.Type != "yaml" {
			t.Errorf("the type is %q", value.Type)
		}
		wantHeard(t, "one", l)
		must.Succeed(t, client.Publish(config, "two", nil))
		if value := wantContent(t, client, config, "two"); value.Type != "text" {
			t.Errorf("after a publish without a type, the type is %q", value.Type)
		}
		wantHeard(t, "two", l)
		wantDiffering(t, client, Known{config, MD5("one")}, config)
		wantDiffering(t, client, Known{config, MD5("two")})

		must.Succeed(t, client.Remove(config))
		wantContent(t, client, config, "")
		wantHeard(t, "", l)
		must.Succeed(t, client.Remove(config))
		// As in Nacos, any md5 wins against an absent configuration.
		must.Succeed(t, client.Publish(config, "three", With{"casMd5": MD5("other")}))
		wantHeard(t, "three", l)
	})
}

func TestContentKeepsItsBytesAndItsMD5(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	clients := []Client{clientOf(t, "http", member, clientIP), clientOf(t, "grpc", member, clientIP)}
	config := Named("text")
	for _, content := range []string{"名称=配置中心\n", "a=1\r\nb=2\r\n", " \tindented \n\n", "\ufeffa",
		"😀\u2028", `a+b&c=%41 "d" \n <e>`, "\x01\x02"} {
		for _, writer := range clients {
			must.Succeed(t, writer.Remove(config))
			must.Succeed(t, writer.Publish(config, content, nil))
			for _, reader := range clients {
				wantContent(t, reader, config, content)
				wantDiffering(t, reader, Known{config, MD5(content)})
			}
		}
	}
	// Python escapes all that is not ASCII, and writes an emoji as two surrogates.
	_, err := clients[1].(*GRPC).Send("ConfigPublishRequest",
		[]byte(`{"dataId":"text","group":"DEFAULT_GROUP","content":"\u4e2d\ud83d\ude00"}`))
	must.Succeed(t, err)
	wantContent(t, clients[0], config, "中😀")
}

func TestABetaReachesOnlyItsAddresses(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, func(t *testing.T, protocol string, cluster *launcher.Cluster) {
		member, config := cluster.Member(0), Named("app")
		chosen := clientOf(t, protocol, member, "10.0.0.11")
		other := clientOf(t, protocol, member, "10.0.0.1")
		must.Succeed(t, other.Publish(config, "formal", nil))
		wantDiffering(t, chosen, Known{config, MD5("formal")})
		woken := make(chan []Config, 1)
		go func() {
			changed, _ := chosen.Await(Known{config, MD5("formal")})
			woken <- changed
		}()

		must.Succeed(t, other.Publish(config, "beta", With{"betaIps": "10.0.0.10,10.0.0.11"}))
		if changed := <-woken; !slices.Equal(changed, []Config{config}) {
			t.Errorf("the chosen listener has heard of %v", changed)
		}
		if !wantContent(t, chosen, config, "beta").Beta || wantContent(t, other, config, "formal").Beta {
			t.Error("the mark of the beta is wrong")
		}
		wantDiffering(t, chosen, Known{config, MD5("beta")})
		wantDiffering(t, other, Known{config, MD5("formal")})

		stop := config.Parameters()
		stop.Set("beta", "true")
		_, err := HTTP{Address: member.NacosAddress}.Call("DELETE", ConfigsPath, stop, nil)
		must.Succeed(t, err)
		wantDiffering(t, chosen, Known{config, MD5("beta")}, config)
		wantContent(t, chosen, config, "formal")

		// Nacos keeps the beta of a removed configuration, and it returns with the next publish.
		must.Succeed(t, other.Publish(config, "beta", With{"betaIps": "10.0.0.11"}))
		must.Succeed(t, other.Remove(config))
		wantContent(t, chosen, config, "")
		must.Succeed(t, other.Publish(config, "new", nil))
		wantContent(t, chosen, config, "new")
	})
}

func TestATagGoesBeforeTheFormalVersionAndAfterABeta(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, func(t *testing.T, protocol string, cluster *launcher.Cluster) {
		client, config := clientOf(t, protocol, cluster.Member(0), clientIP), Named("app")
		want := func(client Client, tag, content, answeredTag string) {
			t.Helper()
			value, err := client.Get(config, tag)
			must.Succeed(t, err)
			if value.Content != content || value.MD5 != MD5(content) || value.Tag != answeredTag {
				t.Errorf("with the tag %q: %+v, want %q", tag, value, content)
			}
		}
		must.Succeed(t, client.Publish(config, "formal", nil))
		must.Succeed(t, client.Publish(config, "for blue", With{"tag": "blue"}))
		want(client, "", "formal", "")
		want(client, "blue", "for blue", "blue")
		want(HTTP{Address: cluster.Member(0).NacosAddress,
			Headers: map[string]string{"Vipserver-Tag": "blue"}}, "", "for blue", "blue")
		must.Succeed(t, client.Publish(config, "beta", With{"betaIps": clientIP}))
		want(client, "blue", "beta", "")
	})
}

// A Java 3.x client asks five times a second without end, if the server does not know `public`, or
// answers with another spelling.
func TestTheDefaultNamespaceIsNamedAsTheClientNamesIt(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	writer := HTTP{Address: member.NacosAddress}
	for _, spellings := range [][2]string{{"", "public"}, {"public", ""}} {
		written := Config{"app" + spellings[0], "G", spellings[0]}
		read := Config{written.DataID, "G", spellings[1]}
		must.Succeed(t, writer.Publish(written, "one", nil))
		connection := Connect(t, member.NacosAddress, clientIP)
		for _, client := range []Client{writer, connection} {
			wantContent(t, client, read, "one")
			wantContent(t, client, Config{written.DataID, "G", "other"}, "")
			wantDiffering(t, client, Known{read, "old"}, read)
			// With this answer, an idle client has no reason for another call.
			wantDiffering(t, client, Known{read, MD5("one")})
		}
		must.Succeed(t, writer.Publish(written, "two", nil))
		var pushed Config
		must.Succeed(t, connection.NextPush("ConfigChangeNotifyRequest", &pushed))
		if pushed != read {
			t.Errorf("the push names %+v, want %+v", pushed, read)
		}
	}
}

func TestOnlyNewContentIsPushed(t *testing.T) {
	t.Parallel()
	client := Connect(t, Start(t, 1).Member(0).NacosAddress, clientIP)
	same, dropped, changed := Named("same"), Named("dropped"), Named("changed")
	for _, config := range []Config{same, dropped, changed} {
		must.Succeed(t, client.Publish(config, "one", nil))
	}
	for _, config := range []Config{same, dropped, changed} {
		wantDiffering(t, client, Known{config, MD5("one")})
	}
	must.Succeed(t, client.Call("ConfigBatchListenRequest",
		Fields{"listen": false, "configListenContexts": []Known{{dropped, MD5("one")}}}, nil))
	must.Succeed(t, client.Publish(same, "one", nil))
	// Of two writes that a member sees at once, it cannot tell that the first changed nothing.
	wantDiffering(t, client, Known{same, MD5("one")})
	must.Succeed(t, client.Publish(same, "one", With{"type": "yaml"}))
	must.Succeed(t, client.Publish(dropped, "two", nil))
	must.Succeed(t, client.Publish(changed, "two", nil))
	var first struct {
		Config
		Headers map[string]string
	}
	must.Succeed(t, client.NextPush("ConfigChangeNotifyRequest", &first))
	// The Rust client drops a push without headers.
	if first.Config != changed || first.Headers == nil {
		t.Errorf("the first push is %+v", first)
	}
}

// The clients for Go and Python acknowledge and forget a push that arrives during their own call.
func TestAPushThatNoListenFollowsIsRepeated(t *testing.T) {
	t.Parallel()
	client, config := Connect(t, Start(t, 1).Member(0).NacosAddress, clientIP), Named("app")
	wantDiffering(t, client, Known{config, ""})
	must.Succeed(t, client.Publish(config, "one", nil))
	for range 2 {
		must.Succeed(t, client.NextPush("ConfigChangeNotifyRequest", &Config{}))
	}
}

func TestTheRustClientGetsAllThatItNeeds(t *testing.T) {
	t.Parallel()
	client, err := Open(Start(t, 1).Member(0).NacosAddress)
	must.Succeed(t, err)
	defer client.Close()
	stream, err := client.connection.NewStream(must.Context(t),
		&grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/BiRequestStream/requestBiStream")
	must.Succeed(t, err)
	must.Succeed(t, stream.SendMsg(&Payload{Type: "ConnectionSetupRequest", Body: []byte("{}")}))
	if headers, _ := stream.Header(); headers == nil {
		t.Error("the stream's headers did not come before the first push")
	}
	must.Succeed(t, client.Call("HealthCheckRequest", Fields{}, nil))
	must.Succeed(t, client.Publish(Config{"there", "G", ""}, "one", nil))
	always := []string{"resultCode", "errorCode", "lastModified", "beta"}
	for dataID, names := range map[string][]string{
		"absent": always, "there": append(always, "md5", "contentType")} {
		response, _ := client.Send("ConfigQueryRequest", []byte(`{"group":"G","dataId":"`+dataID+`"}`))
		var fields Fields
		must.Succeed(t, json.Unmarshal(response.Body, &fields))
		for _, name := range names {
			if fields[name] == nil || response.Type != "ConfigQueryResponse" {
				t.Errorf("%s %s lacks %s", response.Type, response.Body, name)
			}
		}
	}
}

// The Go client takes a refusal for an outage, and returns an old value from its disk.
func TestCallsMayOvertakeTheSetUp(t *testing.T) {
	t.Parallel()
	client, err := Open(Start(t, 1).Member(0).NacosAddress)
	must.Succeed(t, err)
	defer client.Close()
	config := Named("app")
	must.Succeed(t, client.Publish(config, "one", nil))
	wantContent(t, client, config, "one")
	listened := make(chan error, 1)
	go func() {
		_, err := client.Differing(Known{config, MD5("one")})
		listened <- err
	}()
	// This call gives the listen a head start.
	must.Succeed(t, client.Call("ServerCheckRequest", Fields{}, nil))
	must.Succeed(t, client.SetUp(clientIP))
	must.Succeed(t, <-listened)
	must.Succeed(t, client.Publish(config, "two", nil))
	must.Succeed(t, client.NextPush("ConfigChangeNotifyRequest", &Config{}))
}

func TestEtcdClientsSeeTheSameData(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, func(t *testing.T, protocol string, cluster *launcher.Cluster) {
		client, ctx := clientOf(t, protocol, cluster.Member(0), clientIP), must.Context(t)
		etcd, err := cluster.Connect(cluster.Endpoints()...)
		must.Succeed(t, err)
		defer etcd.Close()
		const key = "/nacos/config/public/DEFAULT_GROUP/app"
		config := Named("app")
		must.Succeed(t, client.Publish(config, "从 Nacos\r\n", With{"type": "yaml"}))
		found, err := etcd.Get(ctx, key)
		must.Succeed(t, err)
		if len(found.Kvs) != 1 || string(found.Kvs[0].Value) != "从 Nacos\r\n" {
			t.Fatalf("etcd's client reads %v", found.Kvs)
		}
		l := listen(t, protocol, config, cluster.Member(0))
		wantHeard(t, "从 Nacos\r\n", l)
		_, err = etcd.Put(ctx, key, "from etcd")
		must.Succeed(t, err)
		wantContent(t, client, config, "from etcd")
		wantHeard(t, "from etcd", l)
		_, err = etcd.Delete(ctx, "/nacos/config/public/", clientv3.WithPrefix())
		must.Succeed(t, err)
		wantContent(t, client, config, "")
		wantHeard(t, "", l)

		for _, with := range []With{{"type": "json"}, {"tag": "blue"}, {"betaIps": clientIP}} {
			must.Succeed(t, client.Publish(config, "{}", with))
		}
		must.Succeed(t, client.Remove(config))
		found, err = etcd.Get(ctx, key, clientv3.WithPrefix())
		must.Succeed(t, err)
		if len(found.Kvs) != 0 {
			t.Errorf("the remove has left %v", found.Kvs)
		}
	})
}

// Go's client takes "" for the md5 of an empty content, and Java's the real one.
func TestAnEmptyValueCountsAsAbsent(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, func(t *testing.T, protocol string, cluster *launcher.Cluster) {
		client, config := clientOf(t, protocol, cluster.Member(0), clientIP), Named("empty")
		etcd, err := cluster.Connect(cluster.Endpoints()...)
		must.Succeed(t, err)
		defer etcd.Close()
		publish(t, client, config, "one")
		listener := listen(t, protocol, config, cluster.Member(0))
		wantHeard(t, "one", listener)
		_, err = etcd.Put(must.Context(t), config.Key(), "")
		must.Succeed(t, err)
		wantHeard(t, "", listener)
		wantDiffering(t, client, Known{config, ""})
		must.Succeed(t, client.Publish(config, "two", With{"casMd5": MD5("any")}))
		wantHeard(t, "two", listener)
	})
}

// Java's client otherwise sleeps at each connect. Clients without a table know no such push, and all
// other tests fail if they get one.
func TestASetupWithAbilitiesIsAcknowledged(t *testing.T) {
	t.Parallel()
	client := Connect(t, Start(t, 1).Member(0).NacosAddress, clientIP)
	var check struct{ SupportAbilityNegotiation bool }
	must.Succeed(t, client.Call("ServerCheckRequest", Fields{}, &check))
	stream, err := client.connection.NewStream(must.Context(t),
		&grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/BiRequestStream/requestBiStream")
	must.Succeed(t, err)
	must.Succeed(t, stream.SendMsg(&Payload{Type: "ConnectionSetupRequest", Body: []byte(`{"abilityTable":{}}`)}))
	var push Payload
	must.Succeed(t, stream.RecvMsg(&push))
	if !check.SupportAbilityNegotiation || push.Type != "SetupAckRequest" ||
		!strings.Contains(string(push.Body), `"abilityTable":{}`) {
		t.Errorf("after %+v, the server pushes %s %s", check, push.Type, push.Body)
	}
}
