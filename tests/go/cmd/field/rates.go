// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"datum.dev/tests/environment/slow"
	"datum.dev/tests/must"
)

const (
	largeValue = 100_000
	rateWindow = 8 * time.Second
)

// snapshotRate counts the bytes on the link to a new learner, from 10 to 90 % of the data.
func snapshotRate(ctx context.Context, s *site) ([]float64, error) {
	const callers, calls = 8, 125
	const total = callers * calls * largeValue
	flags, sign := []string{"--snapshot-count=10", "--snapshot-catchup-entries=10"}, "sending database snapshot"
	if !s.isEtcd {
		flags, sign = append(flags, "--log-reserve-bytes=1"), "snapshot sending"
	}
	if err := s.start(ctx, 1, slow.Link{RoundTrip: roundTrip, BytesPerSecond: 50e6}, flags...); err != nil {
		return nil, err
	}
	fill := func(bytes int) error {
		return repeat(callers, calls, func() error { return put(ctx, s.atLeader, bytes) })
	}
	// A clean stop flushes the state, and later writes let the member release its log.
	if err := errors.Join(fill(largeValue), s.leader.Stop(), s.leader.Restart(), s.findRoles(ctx), fill(10)); err != nil {
		return nil, err
	}
	time.Sleep(2 * time.Second)
	learner, err := s.AddLearner(ctx, s.places[1])
	if err != nil {
		return nil, err
	}
	if err := learner.Launch(); err != nil {
		return nil, err
	}
	awaitBytes := func(ctx context.Context, bytes int64) error {
		return must.Poll(ctx, func(context.Context) error {
			if arrived := s.links.Delivered(); arrived < bytes {
				return must.NotYet("the learner has %d bytes", arrived)
			}
			return nil
		})
	}
	if err := awaitBytes(ctx, total/10); err != nil {
		return nil, err
	}
	began, before := time.Now(), s.links.Delivered()
	window, cancel := context.WithTimeout(ctx, rateWindow)
	defer cancel()
	_ = awaitBytes(window, total*9/10) // a slow transfer shows its rate before it ends
	rate := float64(s.links.Delivered()-before) / 1e6 / time.Since(began).Seconds()
	if !strings.Contains(s.leader.Log(), sign) {
		return nil, errors.New("the leader has sent its log instead of a snapshot")
	}
	return []float64{rate}, nil
}

// putRate counts the acknowledged puts of 64 clients, after a warm-up.
func putRate(ctx context.Context, s *site) ([]float64, error) {
	if err := s.start(ctx, 3, slow.Link{RoundTrip: roundTrip, BytesPerSecond: 25e6}); err != nil {
		return nil, err
	}
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var done, failed atomic.Int64
	for range 64 {
		clients.Go(func() {
			for ctx.Err() == nil {
				if put(ctx, s.atLeader, largeValue) == nil {
					done.Add(1)
				} else {
					failed.Add(1)
					time.Sleep(roundTrip)
				}
			}
		})
	}
	time.Sleep(2 * time.Second)
	began, before := time.Now(), done.Load()
	time.Sleep(rateWindow)
	if count := failed.Load(); count > 0 {
		s.remark = fmt.Sprintf(" (%d puts failed)", count)
	}
	return []float64{float64(done.Load()-before) * largeValue / 1e6 / time.Since(began).Seconds()}, nil
}
