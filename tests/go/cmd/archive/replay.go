// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"
)

// measureReplay restores an archive whose only full backup is that of the empty cluster.
func measureReplay(ctx context.Context, valueBytes int) error {
	return withSite(ctx, 3, func(s *site) error {
		load := startLoad(ctx, s.client, valueBytes)
		time.Sleep(*duration)
		writes, err := load.stop()
		if err := errors.Join(err, s.drain(ctx), s.killAll()); err != nil {
			return err
		}
		took, _, err := s.restore(ctx)
		if err != nil {
			return err
		}
		replayed := float64(len(writes)) / took.Seconds()
		row(fmt.Sprint(valueBytes, " B"), "%.0f writes/s replayed, %.0f written: %.1f times", replayed,
			rateOf(writes), replayed/rateOf(writes))
		return nil
	})
}

// restore makes a directory with the newest moment, and deletes it again.
func (s *site) restore(ctx context.Context) (took time.Duration, peakBytes int64, err error) {
	directory, began := s.Path("restored"), time.Now()
	defer os.RemoveAll(directory)
	result, err := s.Datumctl(ctx, s.Command("restore", "--data-dir="+directory)...)
	return time.Since(began), result.PeakBytes, err
}
