// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestAnyContextPathIsServed(t *testing.T) {
	t.Parallel()
	web := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	publish(t, web, Named("a"), "one")
	for _, base := range []string{"", "/cfg", "/api/v2/nacos"} {
		for path, want := range map[string]string{"/v1/cs/configs": "one", "/v2/cs/config": `{"code":0`, "/prometheus": "[]"} {
			response, err := web.Call("GET", base+path, Named("a").Parameters(), nil)
			if err != nil || !strings.HasPrefix(response.Body, want) {
				t.Errorf("%s: %+v, %v", base+path, response, err)
			}
		}
	}
}

func TestNamesHaveTheLettersOfUnicode(t *testing.T) {
	t.Parallel()
	member, config := Start(t, 1).Member(0), Config{DataID: strings.Repeat("订", 256), Group: "Größe"}
	for _, protocol := range protocols {
		client := clientOf(t, protocol, member, clientIP)
		publish(t, client, config, protocol)
		wantContent(t, client, config, protocol)
		wantDiffering(t, client, Known{config, ""}, config)
		for _, name := range []string{config.DataID + "a", "a\u00a0b", "a\u202eb"} {
			wantCode(t, name, client.Publish(Named(name), "one", nil), 400)
		}
	}
}

func TestPlainPublishesDoNotFailEachOther(t *testing.T) {
	t.Parallel()
	web := HTTP{Address: Start(t, 1).Member(0).NacosAddress}
	must.Succeed(t, web.Publish(Named("a"), "first", With{"appName": "shop"}))
	must.Succeed(t, changeByHTTP(web, "POST", clientIP, "ephemeral=false"))
	var writers sync.WaitGroup
	failures := make([]error, 120)
	for i := range failures {
		writers.Go(func() {
			failures[i] = errors.Join(web.Publish(Named("a"), fmt.Sprint(i), With{"desc": fmt.Sprint(i)}),
				changeByHTTP(web, "PUT", clientIP, fmt.Sprint("ephemeral=false&weight=", i)))
		})
	}
	writers.Wait()
	must.Succeed(t, errors.Join(failures...))
	var last struct{ Content, Desc, AppName string }
	must.Succeed(t, web.JSON("GET", ConfigsPath, url.Values{"show": {"all"}, "dataId": {"a"}, "group": {"DEFAULT_GROUP"}}, &last))
	if last.Content != last.Desc || last.AppName != "shop" {
		t.Errorf("the configuration is %+v", last)
	}
}

// logInAndEnable returns what root gets for each password, before authentication is turned on.
func logInAndEnable(t *testing.T, cluster *launcher.Cluster, passwords ...string) (tokens []string) {
	etcd, err := cluster.Connect(cluster.Endpoints()...)
	must.Succeed(t, err)
	defer etcd.Close()
	_, userErr := etcd.UserAdd(must.Context(t), "root", launcher.Password)
	_, grantErr := etcd.UserGrantRole(must.Context(t), "root", "root")
	must.Succeed(t, errors.Join(userErr, grantErr))
	for _, password := range passwords {
		client, err := HTTP{Address: cluster.Member(0).NacosAddress}.LogIn("root", password)
		must.Succeed(t, err)
		client.Address = cluster.Members[len(cluster.Members)-1].NacosAddress
		publish(t, client, writable, "one")
		tokens = append(tokens, client.Token)
	}
	_, err = etcd.AuthEnable(must.Context(t))
	must.Succeed(t, err)
	return tokens
}

func TestOnlyARightPasswordOutlastsAuthEnable(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 2, noElections)
	tokens, other := logInAndEnable(t, cluster, launcher.Password, "wrong"), cluster.Member(1)
	for _, client := range clientsWith(t, other, tokens[0]) {
		wantContent(t, client, writable, "one")
	}
	prolonged := strings.Split(tokens[0], ".")
	prolonged[2] += "0"
	for _, token := range []string{tokens[1], strings.Join(prolonged, "."), tokens[0][:60]} {
		for _, client := range clientsWith(t, other, token) {
			wantNoAccess(t, client, writable)
		}
	}
	_, err := HTTP{Address: other.NacosAddress, Token: tokens[0]}.LogIn("root", "")
	wantCode(t, "a log-in with a ticket", err, 403)

	// The header of a proxy does not hide the client's password.
	wantContent(t, HTTP{Address: other.NacosAddress, Headers: map[string]string{
		"Authorization": "Basic dTpw", "username": "root", "password": launcher.Password}}, writable, "one")
}

// The data has all that a backup has.
func TestTheDataAloneOpensNoTicket(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 1)
	ticket := logInAndEnable(t, cluster, launcher.Password)[0]
	must.Succeed(t, errors.Join(cluster.Member(0).Kill9(), cluster.RestartAll()))
	wantNoAccess(t, HTTP{Address: cluster.Member(0).NacosAddress, Token: ticket}, writable)
}

func TestAnExpiredTokenGetsTheTextThatClientsMatch(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 1, "--auth-token-ttl=1")
	ticket := logInAndEnable(t, cluster, launcher.Password)[0]
	root, err := HTTP{Address: cluster.Member(0).NacosAddress}.LogIn("root", launcher.Password)
	must.Succeed(t, err)
	// A poll would renew the token.
	time.Sleep(3 * time.Second)
	for _, token := range []string{ticket, root.Token} {
		for _, client := range clientsWith(t, cluster.Member(0), token) {
			if _, err := client.Get(writable, ""); CodeOf(err) != 403 || !strings.Contains(err.Error(), "token expired!") {
				t.Errorf("with %s: %v", token, err)
			}
		}
	}
}
