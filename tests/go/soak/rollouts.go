// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"datum.dev/tests/launcher"
)

const stagedPrefix, stagedKey, badValue = "/staged/", "/staged/release", "bad"

type rolloutState struct {
	ID, State string
	Rollout   object
}

// rollouts counts up a key, with a new canary for each value. Its version equals its value only if
// each good value is written once, and no bad one.
func rollouts() workload {
	var acknowledged int64
	release := func(ctx context.Context, via *session) error {
		if err := abortRollouts(ctx, via.gateway); err != nil {
			return err
		}
		held, _, err := list(ctx, via.etcd, stagedKey)
		if err != nil {
			return err
		}
		now := held[stagedKey]
		if now.GetVersion() < acknowledged || now != nil && string(now.Value) != fmt.Sprint(now.Version) {
			return wrong("release %d was rolled out, but the key is %v", acknowledged, now)
		}
		value, want := fmt.Sprint(now.GetVersion()+1), "WRITTEN"
		if rand.IntN(3) == 0 {
			value, want = badValue, "FAILED"
		}
		state, err := rollOut(ctx, via, planOf(stagedKey, value, now.GetModRevision()))
		if state == "WRITTEN" {
			acknowledged = now.GetVersion() + 1
		}
		if err == nil && state != want {
			return fmt.Errorf("the rollout of %q is %s", value, state)
		}
		return err
	}
	check := func(ctx context.Context, c *cluster) error { return abortRollouts(ctx, c.root) }
	return workload{name: "rollouts", clients: []step{release}, pause: 200 * time.Millisecond, check: check}
}

// Nothing may move while the members are compared.
func abortRollouts(ctx context.Context, gateway launcher.Gateway) error {
	var open struct{ Proposals []rolloutState }
	err := gateway.Call(ctx, "/datum/v1/proposal/list", object{}, &open)
	for _, each := range open.Proposals {
		if each.Rollout != nil {
			err = errors.Join(err, gateway.Call(ctx, "/datum/v1/rollout/steer", object{"id": each.ID, "action": "ABORT"}, nil))
		}
	}
	return err
}

type sentTrial struct {
	Rollout string
	Changes []struct{ Value []byte }
}

// rollOut returns the last state. Its canary reports to another member.
func rollOut(ctx context.Context, via *session, plan object) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	id := fmt.Sprint(rand.Uint64())
	report := func() object {
		return object{"id": id, "prefixes": [][]byte{[]byte(stagedPrefix)}, "tries": true, "labels": []string{"id=" + id}}
	}
	sender, response, err := beginReports(ctx, via.next.gateway, report())
	if err != nil {
		return "", err
	}
	var got atomic.Pointer[sentTrial]
	go func() {
		defer response.Body.Close()
		for lines := json.NewDecoder(response.Body); got.Load() == nil && lines.More(); {
			var line struct{ Result struct{ Trial *sentTrial } }
			if lines.Decode(&line) != nil {
				return
			}
			got.Store(line.Result.Trial)
		}
		<-ctx.Done()
	}()
	var answer struct{ Proposal rolloutState }
	err = via.gateway.Call(ctx, "/datum/v1/rollout/start", object{"proposal": plan, "strategy": object{"stages": []string{"id=" + id}, "bake_ms": 1}}, &answer)
	for tried := 1; err == nil && answer.Proposal.State == ""; tried++ {
		next := report()
		if trial := got.Load(); trial != nil {
			if trial.Rollout != answer.Proposal.ID {
				return "", wrong("the canary of rollout %s has got %v", answer.Proposal.ID, trial)
			}
			next["rollout"], next["tried_ms"] = trial.Rollout, tried
			if string(trial.Changes[0].Value) == badValue {
				next["trial_failure"] = "by the soak"
			}
		}
		time.Sleep(50 * time.Millisecond)
		err = errors.Join(json.NewEncoder(sender).Encode(next), via.gateway.Call(ctx, "/datum/v1/rollout/progress", object{"id": answer.Proposal.ID}, &answer))
	}
	if answer.Proposal.State == "WRITTEN" && got.Load() == nil {
		return "", wrong("rollout %s was written without a trial", answer.Proposal.ID)
	}
	return answer.Proposal.State, err
}
