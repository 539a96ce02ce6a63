// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"crypto/rand"
	"flag"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	keyCount    = flag.Int("keys", 4_000_000, "the number of keys")
	memberCount = flag.Int("members", 3, "the number of members")
	memoryBytes = flag.Int("memory-bytes", 512<<20, "--memory-bytes of Datum")
)

func peakBytes(b *testing.B, member *launcher.Member) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", member.Pid()))
	must.Succeed(b, err)
	kib, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s+(\d+)`).FindSubmatch(status)[1]))
	must.Succeed(b, err)
	return kib << 10
}

// The keys come in random order, and their values of 256 bytes do not compress.
func putKeys(b *testing.B, client *clientv3.Client) {
	const writers, batch = 4, 1000
	order := mathrand.Perm(*keyCount)
	var done sync.WaitGroup
	for writer := range writers {
		done.Go(func() {
			value := make([]byte, 256)
			for first := writer * batch; first < len(order); first += writers * batch {
				var puts []clientv3.Op
				for _, number := range order[first:min(first+batch, len(order))] {
					_, _ = rand.Read(value)
					puts = append(puts, clientv3.OpPut(fmt.Sprintf("/config/key-%08d", number), string(value)))
				}
				if _, err := client.Txn(b.Context()).Then(puts...).Commit(); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	done.Wait()
}

// BenchmarkTakeover reports the time from the start of Datum until the cluster serves, and until all
// its members do.
func BenchmarkTakeover(b *testing.B) {
	cluster := start(b, launcher.Options{Members: *memberCount, Binary: etcdServer(b), Flags: []string{
		"--max-txn-ops=1000", "--quota-backend-bytes=8000000000", "--election-timeout=5000"}})
	putKeys(b, connect(b, cluster.Member(0)))
	kill(b, datum(), cluster.Members...)
	shell(b, cluster.Member(0), "sync")
	began := time.Now()
	for _, member := range cluster.Members {
		must.Succeed(b, member.Launch(fmt.Sprint("--memory-bytes=", *memoryBytes), "--election-timeout=1000"))
	}
	ready := make(chan error)
	for _, member := range cluster.Members {
		go func() { ready <- member.WaitReady(10 * time.Minute) }()
	}
	for i := range cluster.Members {
		must.Succeed(b, <-ready)
		if i == len(cluster.Members)/2 {
			b.ReportMetric(time.Since(began).Seconds(), "s-until-a-majority")
		}
	}
	b.ReportMetric(time.Since(began).Seconds(), "s-until-all")
	peak := 0
	for _, member := range cluster.Members {
		peak = max(peak, peakBytes(b, member))
		b.Logf("%s", regexp.MustCompile(`takeover complete.*`).FindString(member.Log()))
		counted, err := connect(b, member).Get(b.Context(), "/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		must.Succeed(b, err)
		requireEqual(b, "keys of "+member.Name, counted.Count, *keyCount)
	}
	b.ReportMetric(float64(peak>>20), "peak-MiB")
}
