// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// putLarge writes n values of 1.3 MB to ten keys.
func (d *damaged) putLarge(n int) {
	d.t.Helper()
	client, err := launcher.Connect(d.Endpoints()...)
	must.Succeed(d.t, err)
	defer client.Close()
	ctx := must.Context(d.t)
	random := rand.NewChaCha8([32]byte{7})
	value := make([]byte, 1_300_000)
	for i := 0; i < n; i++ {
		key := fmt.Sprintf("large%d", i%10)
		_, _ = random.Read(value)
		must.Succeed(d.t, untilDone(ctx, func(context.Context) error {
			_, err := client.Put(ctx, key, string(value))
			return err
		}))
		d.promised[key] = string(value)
	}
}

// putBeside writes new keys in the background. The returned function stops it, and returns the
// number of acknowledged writes.
func (d *damaged) putBeside(until context.Context) func() int {
	client, err := launcher.Connect(d.Endpoints()...)
	must.Succeed(d.t, err)
	ctx, stop := context.WithCancel(until)
	acknowledged := make(chan []string, 1)
	go func() {
		defer client.Close()
		var keys []string
		for i := 0; ctx.Err() == nil; i++ {
			key := fmt.Sprintf("beside%06d", i)
			if _, err := client.Put(ctx, key, key); err == nil {
				keys = append(keys, key)
			}
			time.Sleep(time.Millisecond)
		}
		acknowledged <- keys
	}()
	return func() int {
		stop()
		keys := <-acknowledged
		for _, key := range keys {
			d.promised[key] = key
		}
		return len(keys)
	}
}

// lostItsBeginning waits until the member has deleted the first segment of its log.
func (d *damaged) lostItsBeginning(member *launcher.Member) {
	d.t.Helper()
	ctx := must.Context(d.t)
	first := filepath.Join(member.DataDir(), "log", "0000000000000001.log")
	must.Succeed(d.t, untilDone(ctx, func(context.Context) error {
		names, err := filepath.Glob(first)
		if err == nil && len(names) > 0 {
			err = fmt.Errorf("%s still has %s", member.Name, first)
		}
		return err
	}))
}

// A follower is down until the other members have released the log entries that it needs. When it
// comes back during writes, it receives a snapshot and catches up.
func TestAFollowerThatNeedsReleasedEntriesGetsASnapshot(t *testing.T) {
	d := startDamaged(t, shortLogFlags()...)
	d.put(50)
	away := d.follower()
	must.Succeed(d.t, away.Kill9())
	d.putLarge(80) // more than one segment (64 MiB)
	for _, member := range d.Members {
		if member != away {
			// A clean stop flushes the state. Before that, the log cannot be released.
			must.Succeed(d.t, member.Stop())
			must.Succeed(d.t, member.Restart())
			d.lostItsBeginning(member)
		}
	}
	writing := within(t, time.Minute) // the follower must catch up before the writes end
	writtenBeside := d.putBeside(writing)
	d.put(20)
	must.Succeed(d.t, away.Restart())
	d.said(away, `snapshot transfer started files=\d+`)
	d.said(away, `snapshot received index=\d+`)
	must.Succeed(d.t, level(writing, d.Cluster))
	if n := writtenBeside(); n < 20 {
		t.Errorf("only %d writes were acknowledged meanwhile", n)
	}
	sent := 0
	for _, member := range d.Members {
		sent += strings.Count(member.LogOfThisProcess(), "snapshot sending peer=")
	}
	if sent == 0 {
		t.Error("no member has logged that it sends its state")
	}
	d.whole()
}
