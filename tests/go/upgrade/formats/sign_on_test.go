// SPDX-License-Identifier: Apache-2.0

package formats

import (
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/environment/issuer"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// An older member would not know the roles in the command, and would refuse what the others write.
func TestAnOutsideUserReadsInAnOlderFormatButWritesOnlyAfterTheRaise(t *testing.T) {
	t.Parallel()
	pods := issuer.New()
	t.Cleanup(pods.Close)
	listener := must.Return[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	cluster := stoppedInFormat1(t)
	first := cluster.Member(0)
	first.AddFlags(must.Return[string](t)(pods.Serve(listener, "app", t.TempDir()+"/issuers")))
	must.Succeed(t, cluster.RestartAll())
	waitForConnections(t, first)
	ctx := must.Context(t)
	must.Succeed(t, cluster.TurnOnAuthentication(ctx))
	asRoot := func(words ...string) {
		first.Datumctl("--user=root:"+launcher.Password).Output(t, words...)
	}
	asRoot("get", "key") // now this member has authentication on

	pod := launcher.Gateway{URL: first.ClientURL, Client: http.DefaultClient, Token: pods.Key().Token(time.Hour)}
	request := launcher.Object{"key": []byte("key")}
	must.Succeed(t, pod.Call(ctx, "/v3/kv/range", request, nil))
	if err := pod.Call(ctx, "/v3/kv/put", request, nil); err == nil || !strings.Contains(err.Error(), "needs format 6") {
		t.Fatalf("a put in format 1: %v", err)
	}
	asRoot("cluster", "upgrade")
	must.Succeed(t, pod.Call(ctx, "/v3/kv/put", request, nil))
}
