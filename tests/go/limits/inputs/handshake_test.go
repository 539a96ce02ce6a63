// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"crypto/tls"
	"fmt"
	"net"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// A TLS record with the beginning of a ClientHello of 100,000 bytes.
var unfinishedHello = []byte{22, 3, 1, 0, 5, 1, 0x01, 0x86, 0xa0, 3}

func TestUnfinishedHandshakesMakeRoomForOtherClients(t *testing.T) {
	t.Setenv("MALLOC_CONF", freeAtOnce)
	for name, sent := range map[string][]byte{"silent": nil, "unfinished": unfinishedHello} {
		t.Run(name, func(t *testing.T) {
			cluster, err := launcher.StartWith(launcher.Options{Members: 1, TLS: true,
				Binary: launcher.ServerBinary(), Flags: []string{fmt.Sprint("--rpc-memory-bytes=", budget)}})
			must.Succeed(t, err)
			cluster.EndWith(t)
			r := rig{member: cluster.Member(0)}
			before := r.residentBytes(t)
			// The server ends a handshake after 10 s in any case.
			timeout := time.Now().Add(10 * time.Second)
			for range 1500 {
				connection, err := net.Dial("tcp", r.member.Endpoint())
				must.Succeed(t, err)
				defer connection.Close()
				// The server may close the connection first.
				_, _ = connection.Write(sent)
			}
			for {
				connection, err := tls.Dial("tcp", r.member.Endpoint(), r.member.Certificates.ForClients())
				if grown := r.residentBytes(t) - before; grown > budget {
					t.Fatalf("the server has grown by %d MiB", grown/mib)
				}
				if err == nil {
					connection.Close()
					return
				}
				if time.Now().Add(time.Second).After(timeout) {
					t.Fatal(err)
				}
				time.Sleep(50 * time.Millisecond)
			}
		})
	}
}
