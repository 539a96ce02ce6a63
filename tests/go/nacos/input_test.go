// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func wantNoKeys(t *testing.T, cluster *launcher.Cluster) {
	t.Helper()
	etcd, err := cluster.Connect(cluster.Endpoints()...)
	must.Succeed(t, err)
	defer etcd.Close()
	found, err := etcd.Get(must.Context(t), "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	must.Succeed(t, err)
	if len(found.Kvs) != 0 {
		t.Errorf("refused requests have written %v", found.Kvs)
	}
}

func TestBadNamesAndContentAreRefused(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, func(t *testing.T, protocol string, cluster *launcher.Cluster) {
		client := clientOf(t, protocol, cluster.Member(0), clientIP)
		longest := Config{strings.Repeat("d", 256), strings.Repeat("g", 128), strings.Repeat("n", 64)}
		// A slash would reach another namespace, and a plus sign a companion of the configuration.
		for _, config := range []Config{{"", "G", ""}, {"a/b", "G", ""}, {"a", "G/H", ""},
			{"a", "G", "n/m"}, {"a+meta", "G", ""}, {"a b", "G", ""}, {"a\x00", "G", ""},
			{longest.DataID + "d", "G", ""}, {"a", longest.Group + "g", ""},
			{"a", "G", longest.Namespace + "n"}} {
			what := fmt.Sprintf("%.20q", config)
			wantCode(t, "publish "+what, client.Publish(config, "one", nil), 400)
			wantCode(t, "remove "+what, client.Remove(config), 400)
			_, err := client.Get(config, "")
			wantCode(t, "read "+what, err, 400)
		}
		wantCode(t, "no content", client.Publish(Named("a"), "", nil), 400)
		wantCode(t, "blank content", client.Publish(Named("a"), " \n", nil), 400)
		wantCode(t, "a bad tag", client.Publish(Named("a"), "one", With{"tag": "a/b"}), 400)
		for _, ips := range []string{",", "10.0.0.7; 10.0.0.8", "10.0.0.0/24", "10.0.0.*"} {
			wantCode(t, "a beta for "+ips, client.Publish(Named("a"), "one", With{"betaIps": ips}), 400)
		}
		wantCode(t, "a gray rule", client.Publish(Named("a"), "one", With{"grayName": "g"}),
			map[string]int{"http": 501, "grpc": 302}[protocol])
		// Just above --max-request-bytes, so that the server reads the whole request.
		wantCode(t, "too much content", client.Publish(Named("a"), strings.Repeat("x", 1600<<10), nil),
			map[string]int{"http": 413, "grpc": 400}[protocol])
		wantNoKeys(t, cluster)

		large := strings.Repeat("x", 1<<20)
		must.Succeed(t, client.Publish(longest, large, nil))
		wantContent(t, client, longest, large)
	})
}

func TestMalformedRequestsAreRefused(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 1)
	web := HTTP{Address: cluster.Member(0).NacosAddress}
	for _, request := range []struct {
		method, target, body string
		status               int
	}{
		{"GET", ConfigsPath + "?dataId=a", "", 400},
		{"POST", ConfigsPath, "dataId=a&group=G", 400},
		{"POST", ConfigsPath + "/listener", "", 400},
		{"POST", ConfigsPath + "/listener", "Listening-Configs=a%01", 400},
		{"POST", ConfigsPath + "/listener", "Listening-Configs=a%02G%02m%02n%02more%01", 400},
		{"GET", "/nacos/v1/nothing", "", 501}, // clients take 404 for an absent configuration
	} {
		response, err := web.Send(request.method, request.target, request.body,
			map[string]string{"Long-Pulling-Timeout": "30000"})
		must.Succeed(t, err)
		if response.Status != request.status {
			t.Errorf("%+v: %d %s", request, response.Status, response.Body)
		}
	}
	connection := Connect(t, web.Address, clientIP)
	_, err := connection.Send("NoSuchRequest", []byte("{}"))
	wantCode(t, "an unknown type", err, 302)
	for _, body := range []string{"", "{", `{"dataId":"a"`, strings.Repeat("[", 100000)} {
		_, err := connection.Send("ConfigPublishRequest", []byte(body))
		wantCode(t, fmt.Sprintf("the body %.20q", body), err, 502)
	}
	for _, body := range []string{"[]", `{"dataId":[],"group":{},"content":null,"additionMap":7}`} {
		if _, err := connection.Send("ConfigPublishRequest", []byte(body)); CodeOf(err) == 0 {
			t.Errorf("the body %s: %v", body, err)
		}
	}
	wantNoKeys(t, cluster)
	must.Succeed(t, connection.Call("ConfigPublishRequest", Fields{"dataId": "a", "group": "DEFAULT_GROUP",
		"content": "one", "casMd5": nil, "fieldOfALaterVersion": []int{1}}, nil))
	wantContent(t, web, Named("a"), "one")
}
