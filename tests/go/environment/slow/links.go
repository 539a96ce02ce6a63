// SPDX-License-Identifier: Apache-2.0

// Package slow gives real processes long, thin links and slow disks. It works for any program, so
// etcd can run under the same conditions. All methods may be called from any goroutine.
package slow

import (
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// Mbit is one Mbit/s, for Link.BytesPerSecond.
const Mbit = 125_000

// Link describes the way between two members. The zero value slows nothing.
type Link struct {
	RoundTrip time.Duration
	// For each direction. All connections of the two members share it. 0 means no limit.
	BytesPerSecond int
	// The share of packets that Route drops. A Relay sees no packets, and ignores this.
	Loss float64
}

// Links connects members, either by Relay or by Route. The zero value is ready for use.
type Links struct {
	delivered atomic.Int64

	mutex     sync.Mutex
	link      Link
	busyUntil map[direction]time.Time
	pids      []func() int // of the members behind relays
	opened    []io.Closer
}

type direction struct{ from, to int }

// piece is on its way.
type piece struct {
	due   time.Time
	bytes []byte
}

// Set changes all links, also for open connections.
func (l *Links) Set(link Link) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.link = link
}

// Delivered counts the bytes that have arrived on all links.
func (l *Links) Delivered() int64 { return l.delivered.Load() }

// Close ends all routes, and accepts no more connections. Open ones end with their members.
func (l *Links) Close() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, each := range l.opened {
		each.Close()
	}
}

func (l *Links) current() Link {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.link
}

// backlog returns how long new bytes would wait behind others.
func (l *Links) backlog(way direction) time.Duration {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return max(0, time.Until(l.busyUntil[way]))
}

// send queues bytes, and returns when the last of them arrives.
func (l *Links) send(way direction, bytes int) time.Time {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	sent := time.Now()
	if rate := l.link.BytesPerSecond; rate > 0 {
		if l.busyUntil == nil {
			l.busyUntil = map[direction]time.Time{}
		}
		if l.busyUntil[way].After(sent) {
			sent = l.busyUntil[way]
		}
		sent = sent.Add(time.Duration(bytes) * time.Second / time.Duration(rate))
		l.busyUntil[way] = sent
	}
	return sent.Add(l.link.RoundTrip / 2)
}
