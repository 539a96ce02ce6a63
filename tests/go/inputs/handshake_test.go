// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
)

// unfinishedHello returns TLS records with most of a ClientHello of 100,000 bytes.
func unfinishedHello() []byte {
	const recordBytes = 16000
	var records []byte
	for range 6 {
		records = append(records, 22, 3, 1, recordBytes>>8, recordBytes&0xff)
		records = append(records, make([]byte, recordBytes)...)
	}
	copy(records[5:], []byte{1, 0x01, 0x86, 0xa0})
	return records
}

func TestUnfinishedHandshakesMakeRoomForOtherClients(t *testing.T) {
	cluster, err := launcher.StartWith(launcher.Options{Members: 1, TLS: true,
		Binary: os.Getenv(launcher.ServerVariable), Flags: []string{"--rpc-memory-bytes=67108864"}})
	must(t, err)
	t.Cleanup(cluster.Close)
	member := cluster.Member(0)
	hello := unfinishedHello()
	// Large claims end at 7/8 of the memory. The connections that follow make it tight.
	for i := range 600 {
		connection, err := net.Dial("tcp", member.Endpoint())
		must(t, err)
		defer connection.Close()
		if i < 300 {
			// The server may close the connection first.
			_, _ = connection.Write(hello)
			time.Sleep(time.Millisecond)
		}
	}
	client, err := cluster.Connect(member.Endpoint())
	must(t, err)
	defer client.Close()
	must(t, (&rig{other: client}).serveOther(t.Context()))
	for end := time.Now().Add(patience); !strings.Contains(member.Log(), "it holds the most"); {
		if time.Now().After(end) {
			t.Fatalf("no handshake was ended:\n%s", member.LogTail(20))
		}
		time.Sleep(10 * time.Millisecond)
	}
}
