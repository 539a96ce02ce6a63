// SPDX-License-Identifier: Apache-2.0

package users

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// askHTTP returns the status and the body of the response, divided by a space.
func askHTTP(t *testing.T, method, url, token, body string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		request.Header.Set("Authorization", token)
	}
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(response.StatusCode, " ", string(text))
}

// logInByHTTP repeats the login after a kill: a member without a leader refuses the first ones.
func (g *guarded) logInByHTTP(member *launcher.Member, user string) string {
	g.t.Helper()
	for ; g.ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		got := askHTTP(g.t, http.MethodPost, member.ClientURL+"/v3/auth/authenticate", "",
			fmt.Sprintf(`{"name":%q,"password":%q}`, user, launcher.Password))
		if body, ok := strings.CutPrefix(got, "200 "); ok {
			var login struct{ Token string }
			must.Succeed(g.t, json.Unmarshal([]byte(body), &login))
			return login.Token
		}
		if !slices.ContainsFunc(g.Members, func(m *launcher.Member) bool { return !m.Running() }) {
			g.t.Fatalf("%s logs in: %s", user, got)
		}
	}
	g.t.Fatalf("%s cannot log in", user)
	return ""
}

func (g *guarded) expectRoute(member *launcher.Member, route, token, body string, parts ...string) {
	g.t.Helper()
	got := askHTTP(g.t, http.MethodPost, member.ClientURL+"/datum/v1/"+route, token, body)
	for _, part := range parts {
		if !strings.Contains(got, part) {
			g.t.Errorf("%s lacks %q: %s", route, part, got)
		}
	}
}

func TestTheConsoleKnowsItsUserWithAndWithoutAQuorum(t *testing.T) {
	g := guard(t, launcher.ForTest(t, 3, cheapPasswords, "--election-timeout=2000"))
	member := g.Member(0)
	g.add("new")
	fresh := g.logInByHTTP(g.Member(1), "new")
	g.expectRoute(member, "session", fresh, "", `200 {"auth_enabled":true,"user":"new"}`)
	g.expectRoute(member, "health", fresh, "", "403 ")
	g.expectRoute(member, "limits/list", fresh, "", "403 ")

	root := g.logInByHTTP(member, "root")
	g.expectRoute(member, "limits/set", root, `{"limit":{"name":"few","keys_max":9}}`, "200 ")
	g.expectRoute(member, "limits/list", root, "", "200 ", `"name":"few"`)
	g.expectRoute(member, "limits/remove", root, `{"name":"few"}`, "200 ")

	must.Succeed(g.t, g.Member(1).Kill9())
	must.Succeed(g.t, g.Member(2).Kill9())
	provisional := g.logInByHTTP(member, "root")
	if !strings.HasPrefix(provisional, "~") {
		t.Fatal("the token is not provisional")
	}
	for _, token := range []string{root, provisional} {
		g.expectRoute(member, "session", token, "", "200 ", `"user":"root"`)
		g.expectRoute(member, "cluster", token, "", "200 ", "UNREACHABLE")
		g.expectRoute(member, "health", token, "", "200 ", "UNREACHABLE")
	}
	g.expectRoute(member, "session", "invented.1000000", "", `200 {"auth_enabled":true}`)
}

func TestFlagsChooseThePageOfTheConsole(t *testing.T) {
	for _, each := range []struct {
		flag, status, text, session string
		logsURL                     bool
	}{
		{"--console=read", "200 ", `content="read"`, "200 ", true},
		{"--console=off", "404 ", "not found", "200 ", false},
		{"--enable-grpc-gateway=false", "404 ", "--enable-grpc-gateway", "404 ", false},
	} {
		t.Run(each.flag, func(t *testing.T) {
			member := launcher.ForTest(t, 1, each.flag).Member(0)
			url := member.ClientURL + "/console/"
			page := askHTTP(t, http.MethodGet, url, "", "")
			if !strings.HasPrefix(page, each.status) || !strings.Contains(page, each.text) {
				t.Errorf("the page is %s", page)
			}
			session := askHTTP(t, http.MethodPost, member.ClientURL+"/datum/v1/session", "", "")
			if !strings.HasPrefix(session, each.session) {
				t.Errorf("the session is %s", session)
			}
			if strings.Contains(member.Log(), url) != each.logsURL {
				t.Errorf("the log is %s", member.Log())
			}
		})
	}
}
