// SPDX-License-Identifier: Apache-2.0

// A busy machine makes everything slower, so these tests have only lower limits.
package slow_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"datum.dev/tests/environment/slow"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func expectToTake(t *testing.T, least time.Duration, job func()) {
	t.Helper()
	began := time.Now()
	job()
	if took := time.Since(began); took < least {
		t.Errorf("took %v, want at least %v", took, least)
	}
}

func TestConnectionsHaveTheRoundTripAndShareTheRate(t *testing.T) {
	server := must.Return[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	defer server.Close()
	var links slow.Links
	defer links.Close()
	address := fmt.Sprint("127.0.0.1:", must.Return[[]int](t)(launcher.FreePorts(1))[0])
	must.Succeed(t, links.Relay(address, server.Addr().String(), func() int { return 0 }))
	var clients []net.Conn
	for range 2 {
		client := must.Return[net.Conn](t)(net.Dial("tcp", address))
		defer client.Close()
		clients = append(clients, client)
		accepted := must.Return[net.Conn](t)(server.Accept())
		defer accepted.Close()
		go io.Copy(accepted, accepted)
	}
	echo := func() {
		sent, got := make([]byte, 250_000), make([]byte, 250_000)
		rand.Read(sent)
		for _, client := range clients {
			go client.Write(sent)
		}
		for _, client := range clients {
			if _, err := io.ReadFull(client, got); err != nil || !bytes.Equal(got, sent) {
				t.Fatalf("the echo differs: %v", err)
			}
		}
	}
	for _, link := range []slow.Link{{RoundTrip: 500 * time.Millisecond}, {BytesPerSecond: 8 * slow.Mbit}} {
		links.Set(link)
		expectToTake(t, 500*time.Millisecond, echo)
	}
	must.Happen(t, "all bytes are counted", func() bool { return links.Delivered() == 2_000_000 })
}

func TestADiskDelaysAndPausesSyncs(t *testing.T) {
	disk := must.Return[*slow.Disk](t)(slow.NewDisk())
	defer disk.Close()
	file := t.TempDir() + "/file"
	must.Succeed(t, os.WriteFile(file, nil, 0o600))
	startSync := func(flags ...string) *exec.Cmd {
		command := exec.Command("sync", append(flags, file)...)
		must.Succeed(t, disk.Start(command))
		return command
	}
	disk.Pause()
	paused := startSync()
	must.Happen(t, "the sync waits", disk.Busy)
	const delay = 300 * time.Millisecond
	expectToTake(t, delay, func() {
		time.AfterFunc(delay, disk.Resume)
		must.Succeed(t, paused.Wait())
	})
	disk.Delay(delay)
	expectToTake(t, delay, func() { must.Succeed(t, startSync().Wait()) })
	expectToTake(t, delay, func() { must.Succeed(t, startSync("--data").Wait()) })
}
