// SPDX-License-Identifier: Apache-2.0

// Package issuer signs bearer tokens, as a platform does for its pods. The console's tests have a
// real provider, with logins.
package issuer

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"
)

// User is the name that Datum gives to the holder of a token.
const User = "sso:pods:pod"

// Members only compare this URL, because their file names another one for the keys.
const url = "https://pods.invalid"

var encode = base64.RawURLEncoding.EncodeToString

// Key signs tokens.
type Key struct {
	ID      string
	private ed25519.PrivateKey
}

// NewKey returns a key that no issuer has published.
func NewKey() Key {
	seed := make([]byte, ed25519.SeedSize)
	_, _ = rand.Read(seed) // never fails
	return Key{rand.Text(), ed25519.NewKeyFromSeed(seed)}
}

// Token returns another token each time.
func (k Key) Token(lifetime time.Duration) string {
	signed := encode(fmt.Appendf(nil, `{"alg":"EdDSA","kid":%q}`, k.ID)) + "." +
		encode(fmt.Appendf(nil, `{"iss":%q,"aud":"datum","sub":"pod","jti":%q,"exp":%d}`,
			url, rand.Text(), time.Now().Add(lifetime).Unix()))
	return signed + "." + encode(ed25519.Sign(k.private, []byte(signed)))
}

// Issuer publishes one key.
type Issuer struct {
	key    atomic.Pointer[Key]
	server http.Server
}

// New returns an issuer with a new key.
func New() *Issuer {
	i := &Issuer{}
	i.Publish(NewKey())
	i.server.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		key := i.Key()
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":%q,"x":%q}]}`,
			key.ID, encode(key.private.Public().(ed25519.PublicKey)))
	})
	return i
}

// Key returns the published key.
func (i *Issuer) Key() Key { return *i.key.Load() }

// Publish replaces the key.
func (i *Issuer) Publish(key Key) { i.key.Store(&key) }

// Serve serves the key on a listener on loopback. It writes a file to `path` that gives User the
// role, and returns the server's flag for that file.
func (i *Issuer) Serve(listener net.Listener, role, path string) (string, error) {
	go func() { _ = i.server.Serve(listener) }() // until Close
	return "--oidc-config-file=" + path, os.WriteFile(path, fmt.Appendf(nil, `issuers: [{name: pods, url: %q,
  keys-url: "http://%s", keys-interval: 2s, audiences: [datum], subjects: {pod: [%s]}}]`,
		url, listener.Addr(), role), 0o600)
}

// Close closes all listeners.
func (i *Issuer) Close() { _ = i.server.Close() }
