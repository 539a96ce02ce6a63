// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"net"
	"os"
	"testing"
	"time"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/environment/issuer"
	"datum.dev/tests/must"
)

// The first token ends with its key, because no lifetime is both short and enough for a busy machine.
func TestLibrariesAndSyncReadATokenFileAgain(t *testing.T) {
	t.Parallel()
	home, pods := t.TempDir(), issuer.New()
	t.Cleanup(pods.Close)
	rotate := func() {
		key := issuer.NewKey()
		must.Succeed(t, os.WriteFile(home+"/token", []byte(key.Token(time.Hour)+"\n"), 0o600))
		pods.Publish(key)
	}
	rotate()
	listener := must.Return[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	r := rig.New(t, 1, must.Return[string](t)(pods.Serve(listener, "root", home+"/issuers")))
	r.Ctl("put", "/app/a.yaml", "port: 1")
	r.Ctl("user", "add", "root:secret")
	r.Ctl("auth", "enable")
	r.Flags = []string{"--token-file=" + home + "/token"}
	apps := startApps(r, "follow", home, "TOKEN_FILE="+home+"/token")
	synced := rig.Start(t, r.Command("sync", home+"/conf", "--prefix=/app"))
	rig.AwaitAll(apps, "port 1\n")
	synced.Await("Switched")

	rotate()
	rig.AwaitAll(append(apps, synced), "the issuer has no key")
	r.Ctl("put", "/app/a.yaml", "port: 2")
	rig.AwaitAll(apps, "port 2\n")
	synced.Await("Switched")
}
