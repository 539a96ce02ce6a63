// SPDX-License-Identifier: Apache-2.0

package config

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"datum.dev/client/go/applicationspb"
)

func TestOnlyTheLoadOfALaterSessionEndsAWrittenTrialEarly(t *testing.T) {
	config := newConfig(Options{})
	load := func() int64 {
		config.expectLoad(2)
		config.publish(&View{revision: 2, values: map[string]string{}, reads: &config.reporter.reads}, nil)
		return config.View().rollout
	}
	load()
	call, end := context.WithCancel(t.Context())
	config.takeTrial(call, &applicationspb.Trial{Rollout: 1})
	config.takeTrial(call, &applicationspb.Trial{WrittenAs: 3})
	if load() != 1 {
		t.Error("a load from before the write has ended the trial")
	}
	end()
	if load() != 0 {
		t.Error("the trial has outlasted a restore")
	}
}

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
