// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// A firewall forgets a connection without packets.
func TestTheKernelProbesASilentClient(t *testing.T) {
	t.Parallel()
	member := launcher.ForTest(t, 1).Member(0)
	connection := must.Return[net.Conn](t)(net.Dial("tcp", member.Endpoint()))
	defer connection.Close()
	port := func(address net.Addr) int { return address.(*net.TCPAddr).Port }
	// The member's end, with the timer of kind 2 (proc_net_tcp).
	probed := regexp.MustCompile(fmt.Sprintf(`:%04X \w+:%04X 01 \S+ 02:`, port(connection.RemoteAddr()), port(connection.LocalAddr())))
	for deadline := time.Now().Add(5 * time.Second); !probed.Match(must.Return[[]byte](t)(os.ReadFile("/proc/net/tcp"))); {
		if time.Now().After(deadline) {
			t.Fatal("the socket has no keep-alive timer")
		}
	}
}

func TestProbesPassTheLimitOfConnections(t *testing.T) {
	t.Parallel()
	member := launcher.ForTestWith(t, launcher.Options{Members: 1,
		Places: []launcher.Place{{Prefix: []string{"prlimit", "--nofile=300"}}}}).Member(0)
	get := func(path string) error {
		// Each request has a connection of its own, which stays open.
		transport := &http.Transport{}
		t.Cleanup(transport.CloseIdleConnections)
		response, err := (&http.Client{Transport: transport}).Get(member.ClientURL + path)
		if err == nil {
			err = response.Write(&strings.Builder{})
		}
		return err
	}
	for open := 0; get("/version") == nil; open++ {
		if open > 300 {
			t.Fatal("there is no limit")
		}
	}
	for range 100 {
		must.Succeed(t, get("/livez"))
	}
}

func TestASecondWatchOutlastsTheTokenOfItsStreamButNotThePassword(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 1, "--auth-token-ttl=1", "--bcrypt-cost=4")
	ctx := must.Context(t)
	must.Succeed(t, cluster.TurnOnAuthentication(ctx))
	client := must.Return[*clientv3.Client](t)(cluster.ConnectAs("root", cluster.Endpoints()...))
	defer client.Close()
	first := client.Watch(ctx, "first")
	time.Sleep(3 * time.Second) // each look at the token would renew it
	second := client.Watch(ctx, "second")
	must.Return[*clientv3.PutResponse](t)(client.Put(ctx, "second", "value"))
	if response := <-second; len(response.Events) != 1 {
		t.Fatalf("the second watch: %v", response.Err())
	}
	must.Return[*clientv3.AuthUserChangePasswordResponse](t)(client.UserChangePassword(ctx, "root", "another"))
	for _, watch := range []clientv3.WatchChan{first, second} {
		if response := <-watch; len(response.Events) > 0 || ctx.Err() != nil {
			t.Errorf("a watch outlasts its password: %v", response)
		}
	}
}
