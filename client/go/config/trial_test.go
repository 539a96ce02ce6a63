// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"datum.dev/client/go/applicationspb"
)

// Trials and stored keys come in two calls, and the keys may lag by any number of rollouts.
func TestAWrittenTrialNeverFlipsBack(t *testing.T) {
	const rollouts = 5
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		written, seen := map[string]string{}, map[string]bool{}
		config := newConfig(Options{OnChange: func(view *View, _ []string) {
			for name := range written {
				if seen[name] && view.values[name] == "" {
					t.Fatalf("seed %d: the view has lost %s", seed, name)
				}
			}
			for name := range view.values {
				seen[name] = true
			}
		}})
		var lagging []func()
		revision := int64(0)
		write := func(name string) {
			revision++
			written[name] = "new"
			view := &View{revision: revision, values: maps.Clone(written), reads: &config.reporter.reads}
			lagging = append(lagging, func() { config.publish(view, []string{name}) })
		}
		deliver := func(count int) {
			for _, publish := range lagging[:count] {
				publish()
			}
			lagging = lagging[count:]
		}
		send := func(trial *applicationspb.Trial) {
			deliver(random.IntN(len(lagging) + 1))
			config.takeTrial(t.Context(), trial)
		}
		write("first")
		deliver(1)
		for id := int64(1); ; id++ {
			name := fmt.Sprint(id)
			send(&applicationspb.Trial{Rollout: id, BasedOn: 1, Changes: []*applicationspb.Trial_Change{{Key: []byte(name), Value: []byte("new")}}})
			if id == rollouts {
				break
			}
			write("beside " + name)
			end := &applicationspb.Trial{}
			if random.IntN(3) > 0 {
				write(name)
				end.WrittenAs = revision
			}
			send(end)
		}
		deliver(len(lagging))
		written[fmt.Sprint(rollouts)] = "new"
		if view := config.View(); view.rollout != rollouts || !maps.Equal(view.values, written) {
			t.Fatalf("seed %d: rollout %d shows %v, want %v", seed, view.rollout, view.values, written)
		}
		config.dropTrial()
	}
}
