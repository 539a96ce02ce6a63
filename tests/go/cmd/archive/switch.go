// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"datum.dev/tests/archive"
	"datum.dev/tests/launcher"
	"datum.dev/tests/upgrade/release"
)

// measureSwitches ends a cluster under load, and promotes its standby at once.
func measureSwitches(ctx context.Context) error {
	for range *rounds {
		err := withSite(ctx, 3, func(s *site) error { return s.switchAfter(ctx, "all members killed", s.killAll) })
		if err != nil {
			return err
		}
	}
	return withSite(ctx, 3, func(s *site) error {
		return s.switchAfter(ctx, "hand-over", func() error {
			return archive.GatewayOf(s.cluster.Member(0)).Call(ctx, "/datum/v1/archive/handover", launcher.Object{}, nil)
		})
	})
}

// killAll leaves no member the time to upload what another one has not.
func (s *site) killAll() error {
	return together(len(s.cluster.Members), func(i int) error { return s.cluster.Member(i).Kill9() })
}

func (s *site) switchAfter(ctx context.Context, name string, endPrimary func() error) error {
	if err := s.startStandby(); err != nil {
		return err
	}
	load := startLoad(ctx, s.client, smallValue)
	load.runUntilFault()
	ended := endPrimary()
	writes, err := load.stop()
	if err := errors.Join(ended, err); err != nil {
		return err
	}
	kept, took, err := s.promote(ctx)
	if err != nil {
		return err
	}
	rate, lostSeconds := rateOf(writes), 0.0
	lost := slices.DeleteFunc(writes, func(write sighting) bool { return write.revision <= kept })
	if len(lost) > 0 {
		lostSeconds = secondsOf(lost)
	}
	row(name, "%.2f s lost (%d writes at %.0f/s), first write %.2f s after promote", lostSeconds, len(lost),
		rate, took.Seconds())
	return nil
}

// promote returns the last revision that the standby has got, and the time until its first write.
func (s *site) promote(ctx context.Context) (int64, time.Duration, error) {
	began := time.Now()
	result, err := s.Datumctl(ctx, "standby", "promote", "-w", "json", "--endpoints="+s.standby.Endpoint())
	if err != nil {
		return 0, 0, err
	}
	var promoted struct{ Revision int64 }
	if err := json.Unmarshal(result.Output, &promoted); err != nil {
		return 0, 0, err
	}
	client, err := release.Connect("", s.standby)
	if err != nil {
		return 0, 0, err
	}
	defer client.Close()
	_, err = client.Do(ctx, randomPut(smallValue))
	return promoted.Revision, time.Since(began), err
}
