// SPDX-License-Identifier: Apache-2.0

package config

import (
	"context"
	"maps"
	"slices"
	"strings"

	"datum.dev/client/go/applicationspb"
)

// A trial has the values of a rollout. They lie over the stored keys, and are never saved.
type trial struct {
	rollout, basedOn, writtenAs int64
	// The Report call on which writtenAs has arrived.
	writtenIn context.Context
	// By name.
	changes map[string]*applicationspb.Trial_Change
	// Nil until the application has accepted the trial.
	endChecks context.CancelFunc
	// The errors of the health check during a start.
	told causes
}

func (t *trial) over(stored *View) *View {
	if t == nil || stored.stale {
		return stored
	}
	view := *stored
	view.rollout, view.values = t.rollout, t.valuesOver(stored)
	return &view
}

func (t *trial) valuesOver(stored *View) map[string]string {
	values := maps.Clone(stored.values)
	for name, change := range t.changes {
		values[name] = string(change.Value)
		if change.Deleted {
			delete(values, name)
		}
	}
	return values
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
	if sent.Rollout != 0 {
		c.checkBefore(call, sent.Rollout)
	}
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

// The next three need the mutex.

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
	hasFailed := c.reporter.noteRollout(sent)
	if c.trial != nil && sent.WrittenAs > c.stored.Load().revision {
		c.trial.writtenAs, c.trial.writtenIn = sent.WrittenAs, call
		return
	}
	c.dropTrial()
	if sent.Rollout != 0 && !hasFailed {
		c.trial = &trial{rollout: sent.Rollout, basedOn: sent.BasedOn, told: causes{}, changes: map[string]*applicationspb.Trial_Change{}}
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
