// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"datum.dev/tests/launcher"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// shortLogFlags are flags with which members keep only the log entries that are not in their state
// yet. So a new member needs a snapshot, and so does one that was down for a long time.
func shortLogFlags() []string {
	return []string{"--log-reserve-bytes=1"}
}

const (
	// 2.5 MB per second. This fills a log segment (16 MiB) in seven seconds.
	fillValueBytes = 64 << 10
	fillPause      = 25 * time.Millisecond
	fillKeys       = 30
	fillKept       = 1000 // revisions
	// In a run of this length, members must have been wiped or added after the first flush.
	longEnoughForStates = 10 * time.Minute
)

// fill writes large values to a few keys, at a limited rate. It uses the members in turn. Nothing
// checks these keys.
func (n *nemesis) fill(ctx context.Context) {
	value := make([]byte, fillValueBytes)
	// Random values, because compression would make them smaller on disk.
	random := rand.NewChaCha8([32]byte{1})
	ticker := time.NewTicker(fillPause)
	defer ticker.Stop()
	for number := 0; ctx.Err() == nil; number++ {
		targets := *n.targets.Load()
		client, err := launcher.Connect(targets[number%len(targets)])
		if err != nil {
			return
		}
		for i := 0; i < 400 && err == nil && ctx.Err() == nil; i++ {
			<-ticker.C
			_, _ = random.Read(value)
			patience, cancel := context.WithTimeout(ctx, clientPatience)
			_, err = client.Put(patience, fmt.Sprintf("fill/%02d", i%fillKeys), string(value))
			cancel()
		}
		compactBehind(ctx, client)
		client.Close()
	}
}

// compactBehind replaces --auto-compaction, which first waits for five minutes. Few members run
// that long here, so the quota would be exceeded. Errors are ignored, because the next call follows
// soon.
func compactBehind(ctx context.Context, client *clientv3.Client) {
	patience, cancel := context.WithTimeout(ctx, clientPatience)
	defer cancel()
	newest, err := client.Get(patience, "fill/00", clientv3.WithCountOnly())
	if err == nil && newest.Header.Revision > fillKept {
		_, _ = client.Compact(patience, newest.Header.Revision-fillKept)
	}
}

// states counts in all logs how many snapshots were begun, and how many were received completely.
func (r *Rig) states() (begun, taken int) {
	logs, _ := filepath.Glob(filepath.Join(r.Home(), "*.log"))
	for _, path := range logs {
		text, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		begun += strings.Count(string(text), "snapshot sending peer=")
		taken += strings.Count(string(text), "snapshot received ")
	}
	return begun, taken
}

// checkStates prints the number of snapshots between members. It fails if a long run had none.
func (n *nemesis) checkStates() error {
	begun, taken := n.rig.states()
	n.options.Print("%d snapshots between members were begun, %d were installed", begun, taken)
	long := n.options.Length >= longEnoughForStates && len(n.options.Only) == 0
	if long && taken == 0 {
		return fmt.Errorf("no member installed a snapshot in %v", n.options.Length)
	}
	return nil
}
