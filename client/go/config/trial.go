// SPDX-License-Identifier: Apache-2.0

package config

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"datum.dev/client/go/applicationspb"
)

const healthInterval = time.Second

// A trial has the values of a rollout. They lie over the stored keys, and are never saved.
type trial struct {
	rollout, basedOn, writtenAs int64
	// The Report call on which writtenAs has arrived.
	writtenIn context.Context
	// By name.
	changes map[string]*applicationspb.Trial_Change
	// Nil until the application has accepted the trial.
	endChecks context.CancelFunc
}

func (t *trial) over(stored *View) *View {
	if t == nil || stored.stale {
		return stored
	}
	view := *stored
	view.rollout, view.values = t.rollout, maps.Clone(stored.values)
	for name, change := range t.changes {
		view.values[name] = string(change.Value)
		if change.Deleted {
			delete(view.values, name)
		}
	}
	return &view
}

// A stale view ends the trial, because nobody could tell the application of an abort.
func (t *trial) endsWith(stored *View, names []string) bool {
	isOwn := func(name string) bool { return t.changes[name] != nil }
	return stored.stale || t.writtenAs != 0 && stored.revision >= t.writtenAs ||
		stored.revision > t.basedOn && slices.ContainsFunc(names, isOwn)
}

func (c *Config) takeTrial(call context.Context, sent *applicationspb.Trial) {
	c.reporter.noteArrival(sent.Rollout)
	defer c.reporter.noteArrival(0)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.setTrial(call, sent)
}

// expectLoad makes the next load end a written trial, if its writtenAs came on a call that has
// ended. A restored cluster may never reach that revision.
func (c *Config) expectLoad(revision int64) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if t := c.trial; t != nil && t.writtenAs != 0 && t.writtenIn.Err() != nil {
		t.writtenAs = revision
	}
}

// The next four need the mutex.

// setTrial ignores a message whose call has ended, because the next call brings the current trial.
func (c *Config) setTrial(call context.Context, sent *applicationspb.Trial) {
	if call.Err() != nil || c.stored.Load() == nil || c.trial != nil && c.trial.rollout == sent.Rollout {
		return
	}
	if c.trial != nil && c.trial.writtenAs != 0 {
		c.nextTrial = func() { c.setTrial(call, sent) }
		return
	}
	c.nextTrial = nil
	hasFailed := c.reporter.noteRollout(sent.Rollout)
	if c.trial != nil && sent.WrittenAs > c.stored.Load().revision {
		c.trial.writtenAs, c.trial.writtenIn = sent.WrittenAs, call
		return
	}
	c.dropTrial()
	if sent.Rollout != 0 && !hasFailed {
		c.trial = &trial{rollout: sent.Rollout, basedOn: sent.BasedOn, changes: map[string]*applicationspb.Trial_Change{}}
		for _, change := range sent.Changes {
			c.trial.changes[strings.TrimPrefix(string(change.Key), c.options.Prefix)] = change
		}
		c.reporter.reads.beginTrial(c.trial)
	}
	if c.trial != nil || c.View().rollout != 0 {
		c.show(nil)
	}
}

func (c *Config) dropTrial() {
	if c.trial != nil && c.trial.endChecks != nil {
		c.trial.endChecks()
		c.reporter.noteTrial(0, nil)
	}
	c.trial = nil
}

func (c *Config) failTrial(why error) {
	c.reporter.noteTrial(0, why)
	c.dropTrial()
	c.show(nil)
}

func (c *Config) beginChecks(t *trial) {
	if t.endChecks != nil {
		return
	}
	ctx, end := context.WithCancel(context.Background())
	t.endChecks = end
	c.reporter.noteTrial(time.Millisecond, nil)
	go func() {
		began := time.Now()
		for pause(ctx, healthInterval); ctx.Err() == nil; pause(ctx, healthInterval) {
			c.checkHealth(ctx, time.Since(began))
		}
	}()
}

func (c *Config) checkHealth(ctx context.Context, tried time.Duration) {
	var err error
	if c.options.Health != nil {
		err = c.options.Health(ctx)
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	switch {
	case ctx.Err() != nil:
	case err == nil:
		c.reporter.noteTrial(tried, nil)
	default:
		c.options.OnError(fmt.Errorf("config: rollout %d makes the application unhealthy: %w", c.trial.rollout, err))
		c.failTrial(fmt.Errorf("unhealthy: %w", err))
	}
}
