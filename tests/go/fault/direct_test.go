// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const largeBytes = 100_000

// putRandom writes n new keys, whose values are large enough for direct writes.
func (d *damaged) putRandom(n int) {
	d.t.Helper()
	client := must.Return[*clientv3.Client](d.t)(launcher.Connect(d.Endpoints()...))
	defer client.Close()
	for range n {
		number := len(d.promised)
		key, value := fmt.Sprint("large", number), make([]byte, largeBytes+number)
		_, _ = rand.NewChaCha8([32]byte{byte(number)}).Read(value)
		must.Succeed(d.t, untilDone(must.Context(d.t), func(ctx context.Context) error {
			_, err := client.Put(ctx, key, string(value))
			return err
		}))
		d.promised[key] = string(value)
	}
}

// withShim restarts the member with a shim that has this order.
func (d *damaged) withShim(member *launcher.Member, order string) *Shim {
	d.t.Helper()
	shim := must.Return[*Shim](d.t)(NewShim(d.t.TempDir()))
	must.Succeed(d.t, shim.Order(order))
	member.Place.Environment = shim.Environment()
	must.Succeed(d.t, member.Restart())
	return shim
}

// directWrites returns each kind of direct write that the shim has seen.
func (s *Shim) directWrites() []string {
	notes, _ := os.ReadFile(s.orders + ".direct")
	return slices.Compact(slices.Sorted(strings.Lines(string(notes))))
}

func hasDirectIO(t *testing.T) bool {
	file, err := os.OpenFile(filepath.Join(t.TempDir(), "probe"), os.O_WRONLY|os.O_CREATE|syscall.O_DIRECT, 0o600)
	return err == nil && file.Close() == nil
}

func TestLargeValuesSurviveWithAndWithoutDirectWrites(t *testing.T) {
	d := startDamaged(t)
	shims := map[string]*Shim{"written": d.withShim(d.Member(0), ""), "refused": d.withShim(d.Member(1), "no-direct")}
	// Enough for a flush, and for some entries that only the log has.
	d.putRandom(200)
	// The fallback is silent, so no other check would notice if each direct write failed.
	for outcome, shim := range shims {
		want := []string{outcome + " log\n", outcome + " table\n"}
		must.Eventually(t, "direct writes are "+outcome, func(context.Context) error {
			if got := shim.directWrites(); hasDirectIO(t) && !slices.Equal(got, want) {
				return must.NotYet("the shim has seen %q", got)
			}
			return nil
		})
	}
	// The first start reads the log, and the second one the tables.
	for _, end := range []func(*launcher.Member) error{(*launcher.Member).Kill9, (*launcher.Member).Stop} {
		for _, member := range d.Members {
			must.Succeed(t, end(member))
		}
		must.Succeed(t, d.RestartAll())
		d.whole()
		for _, member := range d.Members {
			if damage := lostFiles.FindString(member.LogOfThisProcess()); damage != "" {
				t.Errorf("%s has logged %q", member.Name, damage)
			}
		}
	}
}

func TestAFlippedByteInALargeBatchWithAndWithoutDirectWrites(t *testing.T) {
	for name, order := range map[string]string{"with": "", "without": "no-direct"} {
		t.Run(name, func(t *testing.T) {
			d := startDamaged(t)
			member := d.follower()
			d.withShim(member, order)
			d.putRandom(3)
			// A member may apply an entry before its own log has it.
			var path string
			var filled int
			must.Happen(t, "the log has the large values", func() bool {
				path, filled = d.newestSegment(member)
				return filled > 3*largeBytes
			})
			d.harm(member, (*launcher.Member).Stop, func() { d.flip(path, filled-largeBytes/2) })
			d.said(member, `offset \d+: .*damaged`)
			d.whole()
		})
	}
}
