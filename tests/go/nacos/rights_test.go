// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

var (
	writable = Config{"app", "G", "dev"}
	readable = Config{"app", "G", "test"}
	// Its namespace begins like the writable one.
	hidden = Config{"app", "G", "dev2"}
)

// startWithRights returns a cluster with the three configurations, and the user "team".
func startWithRights(t *testing.T, members int, flags ...string) (*launcher.Cluster, *clientv3.Client) {
	cluster, ctx := Start(t, members, flags...), must.Context(t)
	for _, config := range []Config{writable, readable, hidden} {
		publish(t, HTTP{Address: cluster.Member(0).NacosAddress}, config, "one")
	}
	must.Succeed(t, cluster.TurnOnAuthentication(ctx))
	root, err := cluster.ConnectAs("root", cluster.Endpoints()...)
	must.Succeed(t, err)
	t.Cleanup(func() { root.Close() })
	_, roleErr := root.RoleAdd(ctx, "team")
	_, userErr := root.UserAdd(ctx, "team", launcher.Password)
	_, grantErr := root.UserGrantRole(ctx, "team", "team")
	must.Succeed(t, errors.Join(roleErr, userErr, grantErr))
	for prefix, kind := range map[string]clientv3.PermissionType{
		"/nacos/config/dev/":  clientv3.PermissionType(clientv3.PermReadWrite),
		"/nacos/config/test/": clientv3.PermissionType(clientv3.PermRead),
	} {
		_, err := root.RoleGrantPermission(ctx, "team", prefix, clientv3.GetPrefixRangeEnd(prefix), kind)
		must.Succeed(t, err)
	}
	return cluster, root
}

func clientsWith(t *testing.T, member *launcher.Member, token string) []Client {
	connection := Connect(t, member.NacosAddress, clientIP)
	connection.Token = token
	return []Client{HTTP{Address: member.NacosAddress, Token: token}, connection}
}

func wantNoAccess(t *testing.T, client Client, config Config) {
	t.Helper()
	_, err := client.Get(config, "")
	wantCode(t, "read", err, 403)
	// An answer would confirm a guess of the content.
	_, err = client.Differing(Known{config, MD5("one")})
	wantCode(t, "listen", err, 403)
	wantCode(t, "publish", client.Publish(config, "one", nil), 403)
	wantCode(t, "remove", client.Remove(config), 403)
}

func TestRightsAreThoseOfTheKeys(t *testing.T) {
	t.Parallel()
	cluster, root := startWithRights(t, 1)
	member := cluster.Member(0)
	for _, token := range []string{"", "wrong"} {
		for _, client := range clientsWith(t, member, token) {
			wantNoAccess(t, client, writable)
		}
	}
	// Nacos once trusted this header.
	wantNoAccess(t, HTTP{Address: member.NacosAddress,
		Headers: map[string]string{"User-Agent": "Nacos-Server"}}, writable)

	team, err := HTTP{Address: member.NacosAddress}.LogIn("team", launcher.Password)
	must.Succeed(t, err)
	for _, client := range clientsWith(t, member, team.Token) {
		must.Succeed(t, client.Remove(writable))
		must.Succeed(t, client.Publish(writable, "two", With{"type": "yaml"}))
		wantContent(t, client, writable, "two")
		wantContent(t, client, readable, "one")
		wantDiffering(t, client, Known{readable, ""}, readable)
		for _, with := range []With{nil, {"betaIps": clientIP}, {"tag": "blue"}} {
			wantCode(t, "publish with the right to read", client.Publish(readable, "two", with), 403)
		}
		wantCode(t, "remove with the right to read", client.Remove(readable), 403)
		wantNoAccess(t, client, hidden)
		// A client puts the configurations of all its listeners into one request.
		differing, err := client.Differing(Known{hidden, ""}, Known{Config{"a b", "G", "test"}, "x"},
			Known{readable, ""})
		if err != nil || len(differing) != 1 || differing[0] != readable {
			t.Errorf("of a hidden, an illegal and a readable one, these differ: %v, %v", differing, err)
		}
	}
	_, err = root.UserRevokeRole(must.Context(t), "team", "team")
	must.Succeed(t, err)
	for _, client := range clientsWith(t, member, team.Token) {
		wantNoAccess(t, client, writable)
	}
}

func TestEachClientsWayToLogInWorks(t *testing.T) {
	t.Parallel()
	cluster, _ := startWithRights(t, 1)
	anonymous := HTTP{Address: cluster.Member(0).NacosAddress}
	both := url.Values{"username": {"team"}, "password": {launcher.Password}}.Encode()
	for _, way := range [][2]string{
		{"/nacos/v1/auth/users/login?username=team", "password=" + launcher.Password + "&"},
		{"/nacos/v3/auth/user/login?username=team", "password=" + launcher.Password},
		{"/nacos/v1/auth/users/login?" + both, ""},
		{"/nacos/v1/auth/login", both},
	} {
		response, err := anonymous.Send("POST", way[0], way[1], nil)
		must.Succeed(t, err)
		var result struct {
			AccessToken string
			TokenTTL    int
		}
		if json.Unmarshal([]byte(response.Body), &result) != nil || result.TokenTTL <= 0 {
			t.Fatalf("%s: %+v", way[0], response)
		}
		for _, headers := range []map[string]string{
			{"accessToken": result.AccessToken}, {"Authorization": "Bearer " + result.AccessToken}} {
			wantContent(t, HTTP{Address: anonymous.Address, Headers: headers}, writable, "one")
		}
	}
	// The Node client sends the password with each call.
	response, err := anonymous.Send("GET", ConfigsPath+"?"+writable.Parameters().Encode()+"&"+both, "", nil)
	must.Succeed(t, err)
	if response.Body != "one" {
		t.Errorf("a read with a password: %+v", response)
	}
	_, err = anonymous.LogIn("team", "wrong")
	wantCode(t, "a wrong password", err, 403)
	_, err = anonymous.LogIn("nobody", launcher.Password)
	wantCode(t, "an unknown user", err, 403)
}

// One 403 silences a Java client for up to a minute.
func TestATokenHoldsOnEachMemberAndAfterARestart(t *testing.T) {
	t.Parallel()
	cluster, _ := startWithRights(t, 3)
	team, err := HTTP{Address: cluster.Member(0).NacosAddress}.LogIn("team", launcher.Password)
	must.Succeed(t, err)
	readEverywhere := func() {
		for _, member := range cluster.Members {
			for _, client := range clientsWith(t, member, team.Token) {
				_, err := client.Get(writable, "")
				must.Succeed(t, err)
			}
		}
	}
	readEverywhere()
	killAll(t, cluster)
	must.Succeed(t, cluster.RestartAll())
	readEverywhere()
}

// While authentication is off, a log-in gets no token of the cluster.
func TestAFollowerThatLagsIssuesARealToken(t *testing.T) {
	t.Parallel()
	cluster, ctx := Start(t, 3), must.Context(t)
	follower, err := cluster.Follower(ctx)
	must.Succeed(t, err)
	etcd, err := cluster.Connect(leaderOf(t, cluster).Endpoint())
	must.Succeed(t, err)
	defer etcd.Close()
	must.Succeed(t, follower.Pause())
	_, userErr := etcd.UserAdd(ctx, "root", launcher.Password)
	_, grantErr := etcd.UserGrantRole(ctx, "root", "root")
	_, enableErr := etcd.AuthEnable(ctx)
	must.Succeed(t, errors.Join(userErr, grantErr, enableErr))

	// The request is there when the follower goes on, before it has applied anything.
	resume := time.AfterFunc(100*time.Millisecond, func() { _ = follower.Resume() })
	defer resume.Stop()
	root := HTTP{Address: follower.NacosAddress}
	must.Recover(t, "log in", func(context.Context) (err error) {
		root, err = root.LogIn("root", launcher.Password)
		return err
	})
	must.Recover(t, "publish", func(context.Context) error {
		err := root.Publish(Named("app"), "one", nil)
		if CodeOf(err) == 403 {
			t.Fatalf("with the token %q: %v", root.Token, err)
		}
		return err
	})
}

func TestAHiddenConfigurationIsNotPushedBesideAReadableOne(t *testing.T) {
	t.Parallel()
	cluster, root := startWithRights(t, 1)
	team, err := HTTP{Address: cluster.Member(0).NacosAddress}.LogIn("team", launcher.Password)
	must.Succeed(t, err)
	connection := Connect(t, team.Address, clientIP)
	connection.Token = team.Token
	_, err = connection.Differing(Known{hidden, MD5("one")}, Known{readable, MD5("one")})
	must.Succeed(t, err)
	for _, config := range []Config{hidden, readable} {
		_, err = root.Put(must.Context(t), config.Key(), "two")
		must.Succeed(t, err)
	}
	select {
	case push := <-connection.Pushes:
		if !strings.Contains(string(push.Body), `"tenant":"test"`) {
			t.Errorf("the first push is %q", push.Body)
		}
	case <-time.After(Patience):
		t.Error("no push has come")
	}
}
