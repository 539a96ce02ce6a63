// SPDX-License-Identifier: Apache-2.0

package users

import (
	"errors"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func guardWithTLS(t *testing.T, members int) *guarded {
	t.Helper()
	cluster, err := launcher.StartWith(launcher.Options{
		Members: members, Binary: os.Getenv(launcher.ServerVariable), TLS: true,
		Flags: []string{cheapPasswords}})
	if err != nil {
		t.Fatal(err)
	}
	cluster.EndWith(t)
	return guard(t, cluster)
}

// sendRaw opens a TCP connection to an https URL, and sends the bytes without TLS.
func (g *guarded) sendRaw(url, bytes string) net.Conn {
	connection, err := net.Dial("tcp", strings.TrimPrefix(url, "https://"))
	must.Succeed(g.t, err)
	g.t.Cleanup(func() { connection.Close() })
	_, err = io.WriteString(connection, bytes)
	must.Succeed(g.t, err)
	return connection
}

// GHSA-6vch-q96h-7gc3: a TLS handshake that never ends must not keep its connection.
func TestUnfinishedHandshakesAreClosed(t *testing.T) {
	t.Parallel()
	const startOfHello = "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"
	g := guardWithTLS(t, 1)
	var connections []net.Conn
	for _, url := range []string{g.Member(0).ClientURL, g.Member(0).PeerURL} {
		connections = append(connections, g.sendRaw(url, ""), g.sendRaw(url, startOfHello))
	}
	for _, connection := range connections {
		must.Succeed(g.t, connection.SetReadDeadline(time.Now().Add(time.Minute)))
		if _, err := io.ReadAll(connection); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("the connection to %v is still open", connection.RemoteAddr())
		}
	}
}

func TestTheLogNamesThePortOfARejectedConnection(t *testing.T) {
	t.Parallel()
	g := guardWithTLS(t, 1)
	member := g.Member(0)
	for port, url := range map[string]string{"client": member.ClientURL, "peer": member.PeerURL} {
		// At most one such line is written in a second.
		must.Happen(g.t, "the log names the "+port+" port", func() bool {
			g.sendRaw(url, "GET / HTTP/1.1\r\n\r\n")
			return strings.Contains(member.Log(), "rejected connection on "+port+" endpoint")
		})
	}
}

// The kernel chooses 127.0.0.1 as the source, so the moved member must choose its own address.
func TestAMemberMustCallFromAnAddressOfItsCertificate(t *testing.T) {
	t.Parallel()
	g := guardWithTLS(t, 3)
	moved := g.Member(2)
	status, err := g.root.Status(g.ctx, moved.Endpoint())
	must.Succeed(g.t, err)
	url := strings.Replace(moved.PeerURL, "127.0.0.1", "127.0.0.2", 1)
	_, err = g.as("root", g.Member(0).Endpoint()).MemberUpdate(g.ctx, status.Header.MemberId, []string{url})
	must.Succeed(g.t, err)
	flags, err := g.Certificates.PeerFlagsFor("127.0.0.2")
	must.Succeed(g.t, err)
	must.Succeed(g.t, moved.Stop())
	must.Succeed(g.t, moved.Restart(append(flags, "--listen-peer-urls="+url, "--initial-advertise-peer-urls="+url)...))
	_, err = g.as("root", moved.Endpoint()).Put(g.ctx, "k", "v")
	must.Succeed(g.t, err)
	must.Happen(g.t, "a member logs that it refused the first call", func() bool {
		return strings.Contains(g.Member(0).Log()+g.Member(1).Log(),
			"certificate is valid for 127.0.0.2, not 127.0.0.1")
	})
}

// CVE-2020-15136: etcd's gateway did not check the certificates of endpoints from its flags. Datum
// has no such proxy. Its members and datumctl connect to such endpoints, and must check each one.
func TestTheCertificateOfEachEndpointIsChecked(t *testing.T) {
	t.Parallel()
	g := guardWithTLS(t, 3)
	foreign, err := launcher.NewCertificates(t.TempDir())
	must.Succeed(g.t, err)
	impostor := g.Member(2)
	must.Succeed(g.t, impostor.Stop())
	must.Succeed(g.t, impostor.Restart("--cert-file="+foreign.ServerCertificate, "--key-file="+foreign.ServerKey))
	output, done := datumctl(t, g.Cluster, "--cacert="+g.Certificates.CA, login("root"),
		"--cert="+g.Certificates.ClientCertificate, "--key="+g.Certificates.ClientKey,
		"endpoint", "health")
	if done || strings.Count(output, "is healthy") != 2 ||
		!strings.Contains(output, impostor.Endpoint()+" is unhealthy") {
		t.Errorf("datumctl must refuse only %s: %s", impostor.Endpoint(), output)
	}

	must.Succeed(g.t, impostor.Stop())
	must.Succeed(g.t, impostor.Launch("--peer-cert-file="+foreign.ServerCertificate,
		"--peer-key-file="+foreign.ServerKey))
	alert := regexp.MustCompile("rejected connection on peer endpoint.*remote error: tls")
	must.Happen(g.t, "a member refuses the certificate", func() bool {
		return alert.MatchString(impostor.LogOfThisProcess())
	})
}
