// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"net"
	"os"
	"testing"
	"time"

	"datum.dev/tests/issuer"
	"datum.dev/tests/must"
)

// The first token ends with its key, because no lifetime is both short and enough for a busy machine.
func (p projects) runWithATokenFile(t *testing.T) {
	home, pods := t.TempDir(), issuer.New()
	t.Cleanup(pods.Close)
	rotate := func() {
		key := issuer.NewKey()
		must.Succeed(t, os.WriteFile(home+"/token", []byte(key.Token(time.Hour)+"\n"), 0o600))
		pods.Publish(key)
	}
	rotate()
	listener := must.Return[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	r := newRig(t, 1, must.Return[string](t)(pods.Serve(listener, "root", home+"/issuers")))
	r.ctl("put", "/app/a.yaml", "port: 1")
	r.ctl("put", "/shop/application.yml", "shop: {greeting: first, orders: 1}")
	r.ctl("user", "add", "root:secret")
	r.ctl("auth", "enable")
	r.flags = []string{"--token-file=" + home + "/token"}
	apps := p.apps(r, "follow", home, "TOKEN_FILE="+home+"/token")
	synced := start(t, r.command("sync", home+"/conf", "--prefix=/app"))
	address := freeAddress(t)
	spring := p.startSpring(r, "lib", address, "--datum.cache-file="+home+"/spring-cache --datum.token-file="+home+"/token")
	awaitPage(t, "http://"+address, "first 1")
	awaitAll(apps, "port 1\n")
	synced.await("Switched")

	rotate()
	awaitAll(append(apps, synced, spring), "the issuer has no key")
	r.ctl("put", "/app/a.yaml", "port: 2")
	awaitAll(apps, "port 2\n")
	synced.await("Switched")
	r.ctl("put", "/shop/application.yml", "shop: {greeting: second, orders: 2}")
	awaitPage(t, "http://"+address, "second 2")
}
