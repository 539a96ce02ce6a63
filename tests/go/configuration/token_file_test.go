// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/must"
)

// The first token ends with its key, because no lifetime is both short and enough for a busy machine.
func (p projects) runWithATokenFile(t *testing.T) {
	home, encode := t.TempDir(), base64.RawURLEncoding.EncodeToString
	var keys atomic.Value
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, keys.Load())
	}))
	t.Cleanup(issuer.Close)
	rotate := func(id string) {
		public, private, err := ed25519.GenerateKey(nil)
		must.Succeed(t, err)
		signed := encode(fmt.Appendf(nil, `{"alg":"EdDSA","kid":%q}`, id)) + "." +
			encode(fmt.Appendf(nil, `{"iss":%q,"aud":"datum","sub":"pod","exp":%d}`, issuer.URL, time.Now().Unix()+3600))
		token := signed + "." + encode(ed25519.Sign(private, []byte(signed)))
		must.Succeed(t, os.WriteFile(home+"/token", []byte(token+"\n"), 0o600))
		keys.Store(fmt.Sprintf(`{"keys":[{"kty":"OKP","crv":"Ed25519","kid":%q,"x":%q}]}`, id, encode(public)))
	}
	rotate("first")
	must.Succeed(t, os.WriteFile(home+"/issuers", fmt.Appendf(nil, `issuers: [{name: pods, url: %[1]q,
  keys-url: %[1]q, keys-interval: 2s, audiences: [datum], subjects: {pod: [root]}}]`, issuer.URL), 0o600))
	r := newRig(t, 1, "--oidc-config-file="+home+"/issuers")
	r.ctl("put", "/app/a.yaml", "port: 1")
	r.ctl("user", "add", "root:secret")
	r.ctl("auth", "enable")
	r.flags = []string{"--token-file=" + home + "/token"}
	apps := p.apps(r, "follow", home, "TOKEN_FILE="+home+"/token")
	synced := start(t, r.command("sync", home+"/conf", "--prefix=/app"))
	awaitAll(apps, "port 1\n")
	synced.await("Switched")

	rotate("second")
	awaitAll(append(apps, synced), "the issuer has no key")
	r.ctl("put", "/app/a.yaml", "port: 2")
	awaitAll(apps, "port 2\n")
	synced.await("Switched")
}
