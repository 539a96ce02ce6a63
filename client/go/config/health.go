// SPDX-License-Identifier: Apache-2.0

package config

import (
	"context"
	"fmt"
	"time"
)

const (
	healthInterval = time.Second
	// The end of the rollout waits behind that check.
	checkBeforeTimeout = 30 * time.Second
	// Requests from before a trial lose half their weight in this time, unless they are few.
	requestsHalfLife = 30 * time.Second
	requestsKept     = 40
)

// CountRequest counts a request that the application has served. A rollout fails if a larger share
// of the requests fails during its trial than before.
func (c *Config) CountRequest(failed bool) {
	if failed {
		c.reporter.failed.Add(1)
	} else {
		c.reporter.served.Add(1)
	}
}

// addRequests needs the mutex.
func (r *reporter) addRequests() {
	health := r.report.Before
	if r.report.Rollout != 0 {
		health = r.report.During
	} else if health.Requests >= requestsKept && time.Since(r.halvedAt) >= requestsHalfLife {
		health.Requests, health.FailedRequests, r.halvedAt = health.Requests/2, health.FailedRequests/2, time.Now()
	}
	failed := r.failed.Swap(0)
	health.FailedRequests += failed
	health.Requests += failed + r.served.Swap(0)
}

func (r *reporter) noteHealth(err error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.report.Before.Failing = ""
	if err != nil {
		r.report.Before.Failing = "the health check"
	}
}

func (r *reporter) healthBefore() (fails, isStarting bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return r.report.Before.Failing != "", r.report.Starts
}

// checkBefore runs the health check once before a trial, so that an old trouble fails no rollout.
func (c *Config) checkBefore(call context.Context, rollout int64) {
	if _, isStarting := c.reporter.healthBefore(); isStarting || c.options.Health == nil || c.checkedFor.Load() == rollout {
		return
	}
	result := make(chan error, 1)
	ctx, cancel := context.WithTimeout(call, checkBeforeTimeout)
	defer cancel()
	go func() { result <- c.options.Health(ctx) }()
	select {
	case err := <-result:
		if call.Err() == nil {
			c.checkedFor.Store(rollout)
			if err == nil || !c.wasHarmed.Load() {
				c.wasHarmed.Store(false)
				c.reporter.noteHealth(err)
			}
		}
	case <-call.Done():
	}
}

// beginChecks needs the mutex.
func (c *Config) beginChecks(t *trial) {
	if t.endChecks != nil {
		return
	}
	ctx, end := context.WithCancel(context.Background())
	t.endChecks = end
	c.checkedFor.Store(t.rollout)
	c.reporter.noteTrial(time.Millisecond, nil)
	go func() {
		began := time.Now()
		for pause(ctx, healthInterval); ctx.Err() == nil; pause(ctx, healthInterval) {
			if isStarting := c.checkHealth(ctx, time.Since(began)); isStarting {
				began = time.Now()
			}
		}
	}()
}

// checkHealth returns true if the application has started with the trial, and is not healthy yet.
func (c *Config) checkHealth(ctx context.Context, tried time.Duration) bool {
	var err error
	if c.options.Health != nil {
		err = c.secrets.mask(c.options.Health(ctx))
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	failedBefore, isStarting := c.reporter.healthBefore()
	switch {
	case ctx.Err() != nil:
	case err == nil || failedBefore:
		c.wasHarmed.Store(false)
		c.reporter.noteHealth(err)
		c.reporter.noteTrial(tried, nil)
	case isStarting:
		if c.trial.told.isNew("", err) {
			c.options.OnError(fmt.Errorf("config: the start with rollout %d is not healthy yet: %w", c.trial.rollout, err))
		}
		return true
	default:
		c.wasHarmed.Store(true)
		c.options.OnError(fmt.Errorf("config: rollout %d makes the application unhealthy: %w", c.trial.rollout, err))
		c.failTrial(fmt.Errorf("unhealthy: %w", err))
	}
	return false
}
