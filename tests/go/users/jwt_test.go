// SPDX-License-Identifier: Apache-2.0

package users

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

const jwtSecret = "a-secret-of-the-server-and-of-another-issuer"

// readWithClaims reads the key "k" with a token that the server has not issued.
func (g *guarded) readWithClaims(claims map[string]any) error {
	text, err := json.Marshal(claims)
	must.Succeed(g.t, err)
	encode := base64.RawURLEncoding.EncodeToString
	content := encode([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + encode(text)
	signature := hmac.New(sha256.New, []byte(jwtSecret))
	signature.Write([]byte(content))
	_, err = etcdserverpb.NewKVClient(g.raw(g.Endpoints()[0])).Range(
		g.with(content+"."+encode(signature.Sum(nil))), &etcdserverpb.RangeRequest{Key: []byte("k")})
	return rpctypes.Error(err)
}

// 9695, 14931, 14006: etcd crashed when a lease expired, on a token of another issuer, and on
// missing claims.
func TestJSONWebTokens(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(jwtSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	g := guard(t, launcher.ForTest(t, 1, "--auth-token=jwt,sign-method=HS256,priv-key="+secret))
	g.putWithShortLease("leased")
	g.expires("leased")

	status, err := g.root.AuthStatus(g.ctx)
	must.Succeed(g.t, err)
	claims := map[string]any{"username": "limited", "revision": status.AuthRevision,
		"exp": time.Now().Add(time.Hour).Unix()}
	for name := range claims {
		wrong := maps.Clone(claims)
		wrong[name] = []int{1}
		g.refused(name+" of a wrong type", g.readWithClaims(wrong), rpctypes.ErrInvalidAuthToken)
		delete(wrong, name)
		g.refused("without "+name, g.readWithClaims(wrong), rpctypes.ErrInvalidAuthToken)
	}
	must.Succeed(g.t, g.readWithClaims(claims))
}
