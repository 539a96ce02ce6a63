// SPDX-License-Identifier: Apache-2.0

package auth

import (
	"bufio"
	"fmt"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestDatumctlSaysWhyItCannotConnect(t *testing.T) {
	t.Parallel()
	plain := start(t, launcher.Options{Members: 1}).Member(0)
	secure := start(t, launcher.Options{Members: 1, TLS: true}).Member(0)
	own := secure.Certificates
	other, err := launcher.NewCertificates(t.TempDir())
	must.Succeed(t, err)
	elsewhere, err := other.PeerFlagsFor("127.0.0.9")
	must.Succeed(t, err)
	// The certificate of its peer port is for another address.
	misnamed := start(t, launcher.Options{Members: 1, TLS: true, Flags: elsewhere}).Member(0)
	closed, err := launcher.FreePorts(1)
	must.Succeed(t, err)

	trusting := " --cacert=" + own.CA
	flagsOf := func(c *launcher.Certificates) string {
		return " --cert=" + c.ClientCertificate + " --key=" + c.ClientKey
	}
	for cause, flags := range map[string]string{
		"the server expects TLS":                    strings.Replace(secure.ClientURL, "https", "http", 1),
		"the server does not use TLS":               strings.Replace(plain.ClientURL, "http", "https", 1) + trusting,
		"is from an unknown CA":                     secure.ClientURL + " --cacert=" + other.CA + flagsOf(own),
		"is valid for 127.0.0.9, not 127.0.0.1":     misnamed.PeerURL + " --cacert=" + other.CA,
		"the server demands a client certificate":   secure.ClientURL + trusting,
		"the server refuses the client certificate": secure.ClientURL + trusting + flagsOf(other),
		own.ServerKey + ": private key does not match": secure.ClientURL + trusting +
			" --cert=" + own.ClientCertificate + " --key=" + own.ServerKey,
		"refused": fmt.Sprint("127.0.0.1:", closed[0]),
	} {
		t.Run(strings.ReplaceAll(cause, own.ServerKey, "key"), func(t *testing.T) {
			t.Parallel()
			output, err := launcher.Datumctl{}.Run(strings.Fields("get k --dial-timeout=20s --command-timeout=40s --endpoints=" + flags)...)
			// The error, and at most one line of advice: nothing of gRPC's log.
			if text := string(output); err == nil || !strings.Contains(text, cause) ||
				strings.Contains(text, ".cc:") || strings.Count(text, "\n") > 2 {
				t.Errorf("%v:\n%s", err, text)
			}
		})
	}

	watch := launcher.Datumctl{}.Command(strings.Fields("watch k --endpoints=" + secure.ClientURL + trusting)...)
	errors, err := watch.StderrPipe()
	must.Succeed(t, err)
	must.Succeed(t, watch.Start())
	line, _ := bufio.NewReader(errors).ReadString('\n')
	_ = watch.Process.Kill()
	_ = watch.Wait()
	if !strings.Contains(line, "the server demands a client certificate") {
		t.Errorf("a watch keeps trying, but must say why: %q", line)
	}
}
