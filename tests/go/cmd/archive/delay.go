// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"math"
	"slices"
	"sort"
	"time"

	"datum.dev/tests/archive"
	"datum.dev/tests/launcher"
	"datum.dev/tests/upgrade/release"
)

const pollInterval = 20 * time.Millisecond

// measureDelay times each write from its acknowledgement until a member has seen it in the archive.
// That is an upper bound: if the uploader is killed, the others notice its last object later.
func measureDelay(ctx context.Context) error {
	return withSite(ctx, 3, func(s *site) error {
		err := s.delayDuring(ctx, "no fault", func(*load) error {
			time.Sleep(*duration)
			return nil
		})
		for round := 0; round < *rounds && err == nil; round++ {
			err = s.delayDuring(ctx, "leader killed", func(l *load) error { return s.killLeader(ctx, l) })
			err = errors.Join(err, s.cluster.RestartAll())
		}
		return err
	})
}

func (s *site) killLeader(ctx context.Context, l *load) error {
	l.runUntilFault()
	leader, err := s.cluster.Leader(ctx)
	if err != nil {
		return err
	}
	if err := leader.Kill9(); err != nil {
		return err
	}
	_, err = s.cluster.Leader(ctx)
	time.Sleep(2 * time.Second) // for the first uploads of the next leader
	return err
}

func (s *site) delayDuring(ctx context.Context, name string, event func(*load) error) error {
	client, err := release.Connect("", s.cluster.Members...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	last, observed := make(chan int64, 1), make(chan []sighting, 1)
	go func() { observed <- observe(ctx, s.cluster.Members, last) }()
	load := startLoad(ctx, client, smallValue)
	happened := event(load)
	writes, err := load.stop()
	if err := errors.Join(happened, err); err != nil {
		return err
	}
	last <- slices.MaxFunc(writes, func(a, b sighting) int { return int(a.revision - b.revision) }).revision
	heads := <-observed
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var delays []float64
	for _, write := range writes {
		first := sort.Search(len(heads), func(i int) bool { return heads[i].revision >= write.revision })
		delays = append(delays, heads[first].at.Sub(write.at).Seconds())
	}
	slices.Sort(delays)
	row(name, "median %.2f s, p99 %.2f s, max %.2f s at %.0f writes/s", delays[len(delays)/2],
		delays[len(delays)*99/100], slices.Max(delays), rateOf(writes))
	return nil
}

// observe notes each new head of the archive, until it has the revision that `last` will bring.
func observe(ctx context.Context, members []*launcher.Member, last <-chan int64) (heads []sighting) {
	for newest, wanted := int64(0), int64(math.MaxInt64); newest < wanted && ctx.Err() == nil; {
		for _, member := range members {
			// One member may have been killed.
			if status, err := archive.StatusOf(ctx, archive.GatewayOf(member)); err == nil && status.Revision > newest {
				newest = status.Revision
				heads = append(heads, sighting{newest, time.Now()})
			}
		}
		select {
		case wanted = <-last:
		case <-time.After(pollInterval):
		}
	}
	return heads
}
