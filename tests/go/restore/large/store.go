// SPDX-License-Identifier: Apache-2.0

// Package large measures and tests the jobs that move a whole store.
package large

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const keyBytes = 16

// Store writes keys in random order, with values that do not compress.
type Store struct {
	Client     *clientv3.Client
	Keys       int
	ValueBytes int
}

// LiveBytes is the size of all keys and values.
func (s Store) LiveBytes() int64 { return int64(s.Keys) * int64(keyBytes+s.ValueBytes) }

// The odd factor gives each number another key.
func keyOf(number int) string {
	return fmt.Sprintf("%0*x", keyBytes, uint64(number)*0x9E3779B97F4A7C15)
}

func (s Store) put(key string) clientv3.Op {
	value := make([]byte, s.ValueBytes)
	_, _ = rand.Read(value)
	return clientv3.OpPut(key, string(value))
}

// repeat runs step on several goroutines, until each has got false or an error.
func repeat(callers int, step func() (bool, error)) error {
	var group sync.WaitGroup
	failures := make([]error, callers)
	for i := range failures {
		group.Go(func() {
			for more := true; more && failures[i] == nil; {
				more, failures[i] = step()
			}
		})
	}
	group.Wait()
	return errors.Join(failures...)
}

// Fill writes each key once.
func (s Store) Fill(ctx context.Context) error {
	const perTxn = 100
	var taken atomic.Int64
	return repeat(8, func() (bool, error) {
		end := int(taken.Add(perTxn))
		var puts []clientv3.Op
		for number := end - perTxn; number < min(end, s.Keys); number++ {
			puts = append(puts, s.put(keyOf(number)))
		}
		_, err := s.Client.Txn(ctx).Then(puts...).Commit()
		return end < s.Keys, err
	})
}

func (s Store) replaceOne(ctx context.Context) error {
	key := keyOf(mathrand.IntN(s.Keys))
	_, err := s.Client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), ">", 0)).Then(s.put(key)).Commit()
	return err
}

func (s Store) readOne(ctx context.Context) error {
	_, err := s.Client.Get(ctx, keyOf(mathrand.IntN(s.Keys)))
	return err
}

// Revision returns the newest one.
func (s Store) Revision(ctx context.Context) (int64, error) {
	got, err := s.Client.Get(ctx, keyOf(0))
	if err != nil {
		return 0, err
	}
	return got.Header.Revision, nil
}

// Age replaces random keys as fast as it can, and then compacts the whole history.
func (s Store) Age(ctx context.Context, length time.Duration) error {
	end := time.Now().Add(length)
	if err := repeat(64, func() (bool, error) { return time.Now().Before(end), s.replaceOne(ctx) }); err != nil {
		return err
	}
	revision, err := s.Revision(ctx)
	if err == nil {
		_, err = s.Client.Compact(ctx, revision)
	}
	return err
}

// P99During begins 250 Txns and 250 linearizable gets a second while the job runs. No call waits for
// another, so a stall counts for all calls that meet it.
func (s Store) P99During(ctx context.Context, job func() error) (time.Duration, error) {
	ended := make(chan error, 1)
	go func() { ended <- job() }()
	var (
		calls     sync.WaitGroup
		mutex     sync.Mutex
		durations []time.Duration
		failure   error
	)
	ticks := time.NewTicker(2 * time.Millisecond)
	defer ticks.Stop()
	kinds := []func(context.Context) error{s.replaceOne, s.readOne}
	for i := 0; i == 0 || len(ended) == 0; i++ {
		<-ticks.C
		began := time.Now()
		calls.Go(func() {
			err := kinds[i%len(kinds)](ctx)
			mutex.Lock()
			defer mutex.Unlock()
			durations = append(durations, time.Since(began))
			if err != nil {
				failure = err
			}
		})
	}
	calls.Wait()
	slices.Sort(durations)
	return durations[len(durations)*99/100], errors.Join(<-ended, failure)
}
