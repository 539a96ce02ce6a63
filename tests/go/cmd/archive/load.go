// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const loadKeys = 100_000

// sighting says when a revision was acknowledged, or was seen in the archive.
type sighting struct {
	revision int64
	at       time.Time
}

// load puts values that do not compress, as fast as the cluster takes them.
type load struct {
	// Once this is set, a put may fail.
	disturbed atomic.Bool

	cancel  context.CancelFunc
	callers sync.WaitGroup
	mutex   sync.Mutex
	writes  []sighting
	failure error
}

func startLoad(ctx context.Context, client *clientv3.Client, valueBytes int) *load {
	l := &load{}
	ctx, l.cancel = context.WithCancel(ctx)
	for range *callers {
		l.callers.Go(func() {
			for ctx.Err() == nil {
				l.put(ctx, client, valueBytes)
			}
		})
	}
	return l
}

func (l *load) put(ctx context.Context, client *clientv3.Client, valueBytes int) {
	done, err := client.Do(ctx, randomPut(valueBytes))
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if err == nil {
		l.writes = append(l.writes, sighting{done.Put().Header.Revision, time.Now()})
	} else if ctx.Err() == nil && !l.disturbed.Load() {
		l.failure = err
		l.cancel()
	}
}

// stop returns the acknowledged writes in the order of time.
func (l *load) stop() ([]sighting, error) {
	l.cancel()
	l.callers.Wait()
	if l.failure == nil && len(l.writes) == 0 {
		return nil, errors.New("no write was acknowledged")
	}
	return l.writes, l.failure
}

// runUntilFault takes a random time, so that faults meet each phase between two uploads.
func (l *load) runUntilFault() {
	time.Sleep(*duration/2 + mathrand.N(time.Second))
	l.disturbed.Store(true)
}

func randomPut(valueBytes int) clientv3.Op {
	value := make([]byte, valueBytes)
	_, _ = rand.Read(value)
	return clientv3.OpPut(fmt.Sprintf("key/%012d", mathrand.IntN(loadKeys)), string(value))
}

func secondsOf(writes []sighting) float64 {
	return writes[len(writes)-1].at.Sub(writes[0].at).Seconds()
}

func rateOf(writes []sighting) float64 { return float64(len(writes)) / secondsOf(writes) }

// together runs do(0) to do(n-1) at the same time.
func together(n int, do func(i int) error) error {
	var group sync.WaitGroup
	failures := make([]error, n)
	for i := range failures {
		group.Go(func() { failures[i] = do(i) })
	}
	group.Wait()
	return errors.Join(failures...)
}
