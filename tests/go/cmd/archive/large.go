// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/archive"
	"datum.dev/tests/launcher"
	"datum.dev/tests/restore/large"
)

// measureLarge moves the store of one member through the archive, first as a log and then as a
// full backup. At most three copies are on the disk at a time.
func measureLarge(ctx context.Context) error {
	return withSite(ctx, 1, func(s *site) error {
		store := large.Store{Client: s.client, Keys: max(1, int(*gibibytes*(1<<30))/largeValue), ValueBytes: largeValue}
		if err := s.throughLog(ctx, store); err != nil {
			return err
		}
		if err := s.throughBackup(ctx); err != nil {
			return err
		}
		if err := s.throughStandby(ctx); err != nil {
			return err
		}
		return checkCount(ctx, s.standby, store.Keys+1) // with the first write after the promotion
	})
}

func (s *site) throughLog(ctx context.Context, store large.Store) error {
	member, began := s.cluster.Member(0), time.Now()
	if err := errors.Join(store.Fill(ctx), s.drain(ctx)); err != nil {
		return err
	}
	if err := errors.Join(serverRow("member: fill and archive", began, member), member.Stop()); err != nil {
		return err
	}
	return s.restoreRow(ctx, "restore from the log")
}

func (s *site) throughBackup(ctx context.Context) error {
	if err := s.useEmptyStore(); err != nil {
		return err
	}
	member, began := s.cluster.Member(0), time.Now()
	if err := member.Restart(s.Flags()...); err != nil {
		return err
	}
	if err := s.drain(ctx); err != nil {
		return err
	}
	if err := errors.Join(serverRow("member: full backup", began, member), member.Kill9(), member.Wipe()); err != nil {
		return err
	}
	return s.restoreRow(ctx, "restore from the backup")
}

func (s *site) throughStandby(ctx context.Context) error {
	for _, step := range []struct {
		name string
		run  func() error
	}{
		{"standby: load", s.startStandby},
		{"standby: promote and write", func() error {
			_, _, err := s.promote(ctx)
			return err
		}},
		{"standby: own full backup", func() error {
			_, err := archive.WaitFor(ctx, archive.GatewayOf(s.standby), 1)
			return err
		}},
	} {
		began := time.Now()
		if err := step.run(); err != nil {
			return err
		}
		if err := serverRow(step.name, began, s.standby); err != nil {
			return err
		}
	}
	return nil
}

func checkCount(ctx context.Context, server *launcher.Member, keys int) error {
	client, err := server.Connect()
	if err != nil {
		return err
	}
	defer client.Close()
	all, err := client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err == nil && all.Count != int64(keys) {
		return fmt.Errorf("%s has %d of %d keys", server.Name, all.Count, keys)
	}
	return err
}

func (s *site) restoreRow(ctx context.Context, name string) error {
	took, peak, err := s.restore(ctx)
	if err == nil {
		memoryRow(name, took, peak)
	}
	return err
}

// serverRow has the peak since the process has started.
func serverRow(name string, began time.Time, server *launcher.Member) error {
	peak, err := server.Memory("VmHWM")
	if err == nil {
		memoryRow(name, time.Since(began), peak)
	}
	return err
}

func memoryRow(name string, took time.Duration, peakBytes int64) {
	row(name, "%7.2f s, peak %4d MiB: %.2f of --memory-bytes", took.Seconds(), peakBytes>>20,
		float64(peakBytes)/float64(*memoryBytes))
}
