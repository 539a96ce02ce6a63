// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
)

// measureCPU compares two clusters of three, of which one archives its log. No full backup is due.
func measureCPU(ctx context.Context, valueBytes int) error {
	plain, err := launcher.Start(3, *server, serverFlags()...)
	if err != nil {
		return err
	}
	defer plain.Close()
	client, err := connectToLeader(ctx, plain)
	if err != nil {
		return err
	}
	defer client.Close()
	return withSite(ctx, 3, func(s *site) error {
		var writes, without, with float64
		var ratios []float64
		for range *rounds {
			used, err := cpuDuring([]*launcher.Cluster{plain, s.cluster}, func() error {
				count, err := putInStep(ctx, valueBytes, client, s.client)
				writes += float64(count)
				return errors.Join(err, s.drain(ctx))
			})
			if err != nil {
				return err
			}
			without, with, ratios = without+used[0], with+used[1], append(ratios, used[1]/used[0])
		}
		row(fmt.Sprint(valueBytes, " B"), "%.1f µs a write with, %.1f without: %.3f times (rounds: %.3f to %.3f) at %.0f writes/s",
			1e6*with/writes, 1e6*without/writes, with/without, slices.Min(ratios), slices.Max(ratios),
			writes/duration.Seconds()/float64(*rounds))
		return nil
	})
}

// putInStep sends each put to all clusters at once. So they have the same rate, batches and noise.
func putInStep(ctx context.Context, valueBytes int, clients ...*clientv3.Client) (int64, error) {
	var count atomic.Int64
	end := time.Now().Add(*duration)
	err := together(*callers, func(int) (err error) {
		for err == nil && time.Now().Before(end) {
			put, turn := randomPut(valueBytes), int(count.Add(1))
			err = together(len(clients), func(i int) error {
				_, err := clients[(i+turn)%len(clients)].Do(ctx, put)
				return err
			})
		}
		return err
	})
	return count.Load(), err
}

// cpuDuring returns the seconds that the members of each cluster have used.
func cpuDuring(clusters []*launcher.Cluster, work func() error) ([]float64, error) {
	used := make([]float64, len(clusters))
	add := func(sign float64) error {
		for i, cluster := range clusters {
			for _, member := range cluster.Members {
				total, err := member.CPUTime()
				if err != nil {
					return err
				}
				used[i] += sign * total.Seconds()
			}
		}
		return nil
	}
	return used, errors.Join(add(-1), work(), add(+1))
}
