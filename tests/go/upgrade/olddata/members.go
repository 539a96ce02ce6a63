// SPDX-License-Identifier: Apache-2.0

package olddata

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"datum.dev/tests/launcher"
)

// A data directory contains the URLs of its cluster, so they are fixed. Nothing else uses these
// loopback addresses, and the ports are below those of launcher.FreePorts and of the kernel.
func host(number int) string { return fmt.Sprintf("127.68.77.%d", number) }

// reserveAddresses waits until no other run on this machine uses the addresses.
func reserveAddresses(ctx context.Context) (io.Closer, error) {
	for {
		listener, err := net.Listen("tcp", host(1)+":12378")
		if err == nil || ctx.Err() != nil {
			return listener, err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// identityFlags are the flags that the server and `snapshot restore` share. The data directory is
// relative, so that no file contains a path of this machine.
func identityFlags(number, members int) []string {
	var initial []string
	for i := 1; i <= members; i++ {
		initial = append(initial, fmt.Sprintf("n%d=http://%s:12380", i, host(i)))
	}
	return []string{fmt.Sprintf("--name=n%d", number), fmt.Sprintf("--data-dir=n%d.datum", number),
		"--initial-advertise-peer-urls=http://" + host(number) + ":12380",
		"--initial-cluster=" + strings.Join(initial, ",")}
}

// clusterIn returns members that do not run yet. Their directories and logs are in `home`.
func clusterIn(home, server string, members int) *launcher.Cluster {
	cluster := &launcher.Cluster{}
	for i := 1; i <= members; i++ {
		url := "http://" + host(i) + ":12379"
		member := launcher.Program(fmt.Sprintf("n%d", i), server, home,
			append(identityFlags(i, members), "--listen-client-urls="+url,
				"--advertise-client-urls="+url, "--listen-peer-urls=http://"+host(i)+":12380",
				// With this timeout, a busy machine causes no election.
				"--election-timeout=1000"),
			[]string{"ETCD_BCRYPT_COST=4"})
		member.ClientURL = url
		cluster.Members = append(cluster.Members, member)
	}
	return cluster
}

// endAll ends every running member with Stop or Kill9.
func endAll(cluster *launcher.Cluster, end func(*launcher.Member) error) error {
	for _, member := range cluster.Members {
		if !member.Running() {
			continue
		}
		if err := end(member); err != nil {
			return err
		}
	}
	return nil
}
