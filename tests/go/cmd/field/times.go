// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"datum.dev/tests/environment/slow"
)

const (
	smallValue = 256
	cloudFsync = 5 * time.Millisecond
)

// timer collects the times of calls.
type timer struct {
	mutex sync.Mutex
	times []time.Duration
}

func (t *timer) measure(call func() error) error {
	began := time.Now()
	err := call()
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.times = append(t.times, time.Since(began))
	return err
}

func (t *timer) medianIn(unit time.Duration) float64 {
	slices.Sort(t.times)
	return float64(t.times[len(t.times)/2]) / float64(unit)
}

// keepWriting begins a put every 20 ms, so that a lost one delays no other. `acknowledged` is closed
// when the first has succeeded.
func keepWriting(ctx context.Context, client *clientv3.Client) (acknowledged chan struct{}, stop func()) {
	ctx, stop = context.WithCancel(ctx)
	acknowledged = make(chan struct{})
	report := sync.OnceFunc(func() { close(acknowledged) })
	go func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			go func() {
				if put(ctx, client, smallValue) == nil {
					report()
				}
			}()
		}
	}()
	return acknowledged, stop
}

// pauseAfterKill measures from the kill until a follower acknowledges a put that began after it.
func pauseAfterKill(ctx context.Context, s *site) (figures []float64, err error) {
	trips := []time.Duration{30 * time.Millisecond, roundTrip}
	if err := s.start(ctx, 3, slow.Link{RoundTrip: trips[0]}); err != nil {
		return nil, err
	}
	s.DelayDisks(cloudFsync)
	failOver := func() error {
		if err := s.leader.Kill9(); err != nil {
			return err
		}
		acknowledged, stop := keepWriting(ctx, s.atFollower)
		defer stop()
		select {
		case <-acknowledged:
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	for _, trip := range trips {
		s.setLinks(slow.Link{RoundTrip: trip})
		var pauses timer
		for range *kills {
			if err := errors.Join(s.RestartAll(), s.findRoles(ctx)); err != nil {
				return nil, err
			}
			// The members get to know their links, and the kill meets writes in progress.
			_, stop := keepWriting(ctx, s.atFollower)
			time.Sleep(1500 * time.Millisecond)
			stop()
			if err := pauses.measure(failOver); err != nil {
				return nil, err
			}
		}
		figures = append(figures, pauses.medianIn(time.Second))
	}
	return figures, nil
}

func tripsOfEightClients(call func() error) ([]float64, error) {
	var calls timer
	err := repeat(8, 9, func() error {
		time.Sleep(rand.N(roundTrip)) // or the clients would fall into step, and share each round
		return calls.measure(call)
	})
	return []float64{calls.medianIn(roundTrip)}, err
}

func renewalTrips(ctx context.Context, s *site) ([]float64, error) {
	if err := s.start(ctx, 3, slow.Link{RoundTrip: roundTrip}); err != nil {
		return nil, err
	}
	lease, err := s.atFollower.Grant(ctx, 3600)
	if err != nil {
		return nil, err
	}
	return tripsOfEightClients(func() error {
		_, err := s.atFollower.KeepAliveOnce(ctx, lease.ID)
		return err
	})
}

func getTrips(ctx context.Context, s *site) ([]float64, error) {
	if err := s.start(ctx, 3, slow.Link{RoundTrip: roundTrip}); err != nil {
		return nil, err
	}
	return tripsOfEightClients(func() error { return get(ctx, s.atLeader) })
}

// lockTrips measures from the call of Unlock until the waiter's Lock returns.
func lockTrips(ctx context.Context, s *site) ([]float64, error) {
	if err := s.start(ctx, 3, slow.Link{RoundTrip: roundTrip}); err != nil {
		return nil, err
	}
	locks := v3lockpb.NewLockClient(s.atLeader.ActiveConnection())
	var held *v3lockpb.LockResponse
	lock := func() error {
		lease, err := s.atLeader.Grant(ctx, 3600)
		if err == nil {
			held, err = locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: int64(lease.ID)})
		}
		return err
	}
	if err := lock(); err != nil {
		return nil, err
	}
	var handOvers timer
	err := repeat(1, 5, func() error {
		key, locked := held.Key, make(chan error, 1)
		go func() { locked <- lock() }()
		time.Sleep(5 * roundTrip) // the waiter joins the queue
		return handOvers.measure(func() error {
			if _, err := locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: key}); err != nil {
				return err
			}
			return <-locked
		})
	})
	return []float64{handOvers.medianIn(roundTrip)}, err
}

// slowLeaderDisk stays with the slow member, even if that hands the leadership over.
func slowLeaderDisk(ctx context.Context, s *site) ([]float64, error) {
	if err := s.start(ctx, 3, slow.Link{RoundTrip: 2 * time.Millisecond}); err != nil {
		return nil, err
	}
	s.DelayDisks(cloudFsync)
	s.leader.Disk.Delay(200 * time.Millisecond)
	medianOf := func(call func() error) (float64, error) {
		var calls timer
		err := repeat(1, 15, func() error {
			time.Sleep(rand.N(100 * time.Millisecond)) // fast calls must also span many syncs
			return calls.measure(call)
		})
		return calls.medianIn(time.Millisecond), err
	}
	puts, putErr := medianOf(func() error { return put(ctx, s.atLeader, smallValue) })
	// Without writes, a get never waits for the disk.
	_, stop := keepWriting(ctx, s.atFollower)
	defer stop()
	gets, getErr := medianOf(func() error { return get(ctx, s.atLeader) })
	leader, err := s.Leader(ctx)
	if leader != s.leader {
		s.remark = " (it no longer leads)"
	}
	return []float64{puts, gets}, errors.Join(putErr, getErr, err)
}
