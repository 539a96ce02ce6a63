// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"context"
	"sync"
	"testing"

	"datum.dev/tests/must"
)

// Scripts spell their requests less exactly than the client libraries do.
func TestAnInexactRequestChangesNothingElse(t *testing.T) {
	t.Parallel()
	const path = "/nacos/v1/cs/configs"
	cluster := Start(t, 1)
	web, config := HTTP{Address: cluster.Member(0).NacosAddress}, Named("a")
	send := func(method, target string, want int) {
		t.Helper()
		response, err := web.Send(method, target, "", nil)
		must.Succeed(t, err)
		if response.Status != want {
			t.Fatalf("%s %s: %+v", method, target, response)
		}
	}
	must.Succeed(t, web.Publish(config, "formal", With{}))
	send("DELETE", path+"?dataId=a&group=DEFAULT_GROUP&tenant=%NS%", 400)
	send("POST", path+"?dataId=a&group=DEFAULT_GROUP&content=beta&betaIps=fe80::1%zone", 400)
	send("DELETE", path+"?dataId=a&group=DEFAULT_GROUP&beta=True", 200)
	send("POST", path+"?dataId=a&group=DEFAULT_GROUP&content=beta&betaIps=%20", 400)
	send("DELETE", "/nacos/v3/admin/cs/config?dataId=a&groupName=DEFAULT_GROUP&grayName=g", 501)
	send("POST", "/nacos/v1/auth/login?username=%FF&password=p", 403)
	if value, err := web.Get(config, ""); err != nil || value.Content != "formal" {
		t.Fatalf("the configuration is %+v, %v", value, err)
	}

	etcd, err := cluster.Connect(cluster.Endpoints()...)
	must.Succeed(t, err)
	defer etcd.Close()
	_, err = etcd.Put(context.Background(), config.Key()+" copy", "of another client")
	must.Succeed(t, err)
	must.Succeed(t, web.Remove(config))
	if kept, err := etcd.Get(context.Background(), config.Key()+" copy"); err != nil || kept.Count != 1 {
		t.Fatalf("the neighbour is %v, %v", kept, err)
	}

	must.Succeed(t, changeByHTTP(web, "POST", "10.0.0.1", "ephemeral=False&enabled=False"))
	wantInstances(t, web.Address, "")
	must.Succeed(t, changeByHTTP(web, "POST", "10.0.0.1", "ephemeral=false&weight=5&healthy=false&metadata=a=b,c=d"))
	must.Succeed(t, changeByHTTP(web, "PUT", "10.0.0.1", "ephemeral=false&weight=&healthy=&metadata="))
	if got := wantInstances(t, web.Address, "10.0.0.1:80").Hosts[0]; got.Weight != 5 || got.Healthy ||
		got.Metadata["c"] != "d" {
		t.Errorf("the instance is %+v", got)
	}
	wantCode(t, "other metadata", changeByHTTP(web, "POST", "10.0.0.1", `ephemeral=false&metadata="x"`), 400)
}

func TestAnUpdateDoesNotBringAnInstanceBack(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 1)
	web := HTTP{Address: cluster.Member(0).NacosAddress}
	for range 30 {
		must.Succeed(t, changeByHTTP(web, "POST", "10.0.0.1", "ephemeral=false"))
		var update sync.WaitGroup
		// It fails if it comes second.
		update.Go(func() { _ = changeByHTTP(web, "PUT", "10.0.0.1", "ephemeral=false&weight=2") })
		must.Succeed(t, changeByHTTP(web, "DELETE", "10.0.0.1", "ephemeral=false"))
		update.Wait()
		wantInstances(t, web.Address, "")
	}
}
