// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"time"

	"datum.dev/tests/environment/s3"
)

// The prices of S3 Standard in us-east-1, in dollars for a million requests.
const readPrice, writeOrListPrice = 0.4, 5

// distance stands in front of a bucket. It delays the requests, and counts them.
type distance struct {
	*httptest.Server
	delay, reads, lists, writes atomic.Int64
}

func newDistance(bucket s3.Endpoint) (*distance, error) {
	target, err := url.Parse(string(bucket))
	if err != nil {
		return nil, err
	}
	back := httputil.NewSingleHostReverseProxy(target)
	back.Transport = &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 256}
	back.ErrorLog = log.New(io.Discard, "", 0)
	d := &distance{}
	d.delay.Store(int64(*latency))
	d.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method != http.MethodGet:
			d.writes.Add(1)
		case r.URL.RawQuery != "":
			d.lists.Add(1)
		default:
			d.reads.Add(1)
		}
		time.Sleep(time.Duration(d.delay.Load()))
		back.ServeHTTP(w, r)
	}))
	return d, nil
}

// measureIdle counts the requests of three idle members and a standby.
func measureIdle(ctx context.Context) error {
	intervals := []string{"500ms", "1m"}
	return together(len(intervals), func(i int) error {
		return withSite(ctx, 3, func(s *site) error {
			if err := s.startStandby(); err != nil {
				return err
			}
			time.Sleep(15 * time.Second)
			d := s.distance
			reads, others := -d.reads.Load(), -d.lists.Load()-d.writes.Load()
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(*idleTime):
			}
			reads, others = reads+d.reads.Load(), others+d.lists.Load()+d.writes.Load()
			millions := 30 * 24 / idleTime.Hours() / 1e6
			row("interval of "+intervals[i], "%.1f million requests a month, $%.2f", float64(reads+others)*millions,
				(float64(reads)*readPrice+float64(others)*writeOrListPrice)*millions)
			return nil
		}, "--archive-interval="+intervals[i])
	})
}

// measureDay restores many small log objects, as a day with one write a second leaves them. They
// are written as fast as a member can, and without the latency.
func measureDay(ctx context.Context) error {
	return withSite(ctx, 1, func(s *site) error {
		s.distance.delay.Store(0)
		for end := s.distance.writes.Load() + *objects; s.distance.writes.Load() < end; time.Sleep(7 * time.Millisecond) {
			if _, err := s.client.Do(ctx, randomPut(smallValue)); err != nil {
				return err
			}
		}
		if err := errors.Join(s.drain(ctx), s.killAll()); err != nil {
			return err
		}
		s.distance.delay.Store(int64(*latency))
		return s.restoreRow(ctx, fmt.Sprint("restore of ", *objects, " objects"))
	}, "--archive-interval=10ms")
}
