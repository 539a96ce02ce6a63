// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"os"
	"os/exec"
	"testing"

	"datum.dev/tests/environment/s3"
	"datum.dev/tests/must"
)

func TestManyThreadsShareConnectionsAndCredentials(t *testing.T) {
	const threads = 64
	proxy := server.ProxyWithTLS(t)
	proxy.Set(answer(200, "small"))
	agent, requests := containerAgent(t, proxy)
	s := open(t, proxy.URL(t.Name()),
		[]string{agent, "AWS_CONTAINER_AUTHORIZATION_TOKEN=good", "AWS_CA_BUNDLE=" + proxy.CAFile})
	for range 20 {
		s.ok("read-at-once", "a", threads)
	}
	if got := proxy.Connections.Load(); got > threads || requests.Load() != 1 {
		t.Errorf("%d connections, and %d requests for credentials", got, requests.Load())
	}
}

func TestTheSystemsAuthorityMayBeInItsFolderOrItsBundle(t *testing.T) {
	must.BeRoot(t, "it mounts its own /etc/ssl/certs")
	proxy := server.ProxyWithTLS(t)
	for _, name := range []string{`$(openssl x509 -noout -hash -in "$0").0`, "ca-certificates.crt"} {
		url := proxy.URL(t.Name())
		command := exec.Command("unshare", "--mount", "sh", "-ec",
			`mount -t tmpfs certs /etc/ssl/certs; cp "$0" /etc/ssl/certs/`+name+`; exec "$@"`,
			proxy.CAFile, os.Getenv("DATUM_STORE_SHELL"), url)
		start(t, url, s3.User.Environment(), command).lists("", "", 1)
	}
}
