// SPDX-License-Identifier: Apache-2.0

// Package disturb takes the same clients through ordinary disturbances, on Datum and on etcd, and
// compares what they see.
//
// An answer is stale in these cases:
//   - A member answers a serializable read with a lower revision than it has shown to this client.
//   - A linearizable read misses a write that was acknowledged before the read began.
//   - A watch without a revision delivers a write that was acknowledged before it was requested.
//   - A watch, or the view of a library, goes back.
//
// A watch has ended if its client gives it up, or if it does not deliver the last write of the run.
// A lease or lock has ended if its client gives it up, or if the cluster no longer has the lease.
// Go's client gives up by closing a channel, and jetcd by calling onCompleted. jetcd also calls
// onError for each broken stream, and then usually resumes. That counts as an interruption, once for
// each watch or lease. The table leaves interruptions out, but the verdict compares them.
package disturb

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"
)

type metric int

const (
	failedCalls metric = iota
	endedWatches
	endedLeases
	interruptions
	staleReads
	staleEvents
	callPause  // the longest time between two answers to one caller, in seconds
	eventDelay // the longest time from the acknowledgement of a write to its event or callback
	timeToReady
	timeFailing // what the callers have spent on failed calls, with the intervals after them
	metrics
)

// Score is what one client has seen in one run.
type Score struct {
	Numbers [metrics]float64
	Texts   map[string]int // how often each error came
}

// history has what the cluster has told one client. A call is judged by what it had at its beginning.
type history struct {
	acknowledged int64
	shown        map[uint64]int64 // by member
	at           time.Time
}

// An answer has the header's member and revision, and the revision at which the key was written.
type answer struct {
	member            uint64
	revision, written int64
}

// A tally counts for one client. Each caller makes one call at a time, and its name says which.
type tally struct {
	mutex    sync.Mutex
	score    Score
	now      history
	atBegin  map[string]history
	answered map[string]time.Time // by caller
	watches  map[string]int64     // the last revision that each has delivered
	leases   map[string]int64
	counted  map[string]bool
	ready    string    // the last stage that its program has reached
	writes   *sync.Map // when each revision of the watched keys was acknowledged
}

func newTally(writes *sync.Map) *tally {
	return &tally{score: Score{Texts: map[string]int{}}, now: history{shown: map[uint64]int64{}},
		atBegin: map[string]history{}, answered: map[string]time.Time{}, watches: map[string]int64{},
		leases: map[string]int64{}, counted: map[string]bool{}, writes: writes}
}

// tell takes an observation. The programs in other processes print the same words, one on each line.
func (t *tally) tell(verb, name string, rest ...any) {
	text := strings.TrimSpace(fmt.Sprintln(rest...))
	var number int64
	_, _ = fmt.Sscan(text, &number)
	t.mutex.Lock()
	defer t.mutex.Unlock()
	switch verb {
	case "ready":
		t.ready = name
	case "watch":
		t.watches[name] = 0
	case "lease":
		t.leases[name] = number
	case "begin":
		t.atBegin[name] = history{t.now.acknowledged, maps.Clone(t.now.shown), time.Now()}
	case "answer":
		var got answer
		_, _ = fmt.Sscan(text, &got.member, &got.revision, &got.written)
		t.judge(name, got)
	case "failed":
		t.count(failedCalls, name, text)
		t.score.Numbers[timeFailing] += (time.Since(t.atBegin[name].at) + callInterval).Seconds()
	case "event":
		t.deliver(name, number)
	case "interrupted":
		t.countOnce(interruptions, name, text)
	case "ended":
		if _, is := t.leases[name]; is {
			t.countOnce(endedLeases, name, text)
		} else {
			t.countOnce(endedWatches, name, text)
		}
	default:
		t.score.Texts[name+": "+text]++
	}
}

func (t *tally) judge(caller string, got answer) {
	before := t.atBegin[caller]
	kind, _, _ := strings.Cut(caller, "@")
	switch {
	case kind == "put":
		t.now.acknowledged = max(t.now.acknowledged, got.written)
	case kind == "get" && got.written < before.acknowledged:
		t.count(staleReads, caller, "misses an acknowledged write")
	case kind == "serializable" && got.revision < before.shown[got.member]:
		t.count(staleReads, caller, "a lower revision than this member has shown")
	case kind == "new-watch" && got.written != 0 && got.written <= before.acknowledged:
		t.count(staleEvents, caller, "delivers a write from before its request")
	}
	t.now.shown[got.member] = max(t.now.shown[got.member], got.revision)
	// The others do not call steadily.
	if caller == "put" || caller == "get" || caller == "serializable" {
		t.notePause(caller)
		t.answered[caller] = time.Now()
	}
}

func (t *tally) notePause(caller string) {
	if last, has := t.answered[caller]; has {
		t.score.Numbers[callPause] = max(t.score.Numbers[callPause], time.Since(last).Seconds())
	}
}

func (t *tally) deliver(watch string, revision int64) {
	last := t.watches[watch]
	if revision < last {
		t.count(staleEvents, watch, "goes back")
	}
	// A library may join several writes into one view. The oldest has waited longest.
	for next := last + 1; last != 0 && next <= revision && !strings.HasPrefix(watch, "quiet"); next++ {
		if at, has := t.writes.Load(next); has {
			t.score.Numbers[eventDelay] = max(t.score.Numbers[eventDelay], time.Since(at.(time.Time)).Seconds())
			break
		}
	}
	t.watches[watch] = revision
}

func (t *tally) count(what metric, name, text string) {
	t.score.Numbers[what]++
	t.score.Texts[fmt.Sprintf("%s, %s: %s", margins[what].name, name, text)]++
}

func (t *tally) countOnce(what metric, name, text string) {
	if key := fmt.Sprint(what, name); !t.counted[key] {
		t.counted[key] = true
		t.count(what, name, text)
	}
}

// reset forgets the start of the client, which is slow in a JVM. What has ended stays ended.
func (t *tally) reset() {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.score = Score{Texts: map[string]int{}}
	clear(t.counted)
}

func (t *tally) reaches(stage string) bool {
	return await(patience, func() bool {
		t.mutex.Lock()
		defer t.mutex.Unlock()
		return t.ready == stage
	})
}

// hasRecovered says whether each caller had an answer since then, and each live watch has the revision.
func (t *tally) hasRecovered(since time.Time, revision int64) bool {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	for _, at := range t.answered {
		if at.Before(since) {
			return false
		}
	}
	for name, last := range t.watches {
		if last < revision && !t.counted[fmt.Sprint(endedWatches, name)] {
			return false
		}
	}
	return true
}

// finish counts what has ended without a word. revision is that of the last write.
func (t *tally) finish(revision int64, lives func(lease int64) bool) Score {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	for caller := range t.answered {
		t.notePause(caller)
	}
	for name, last := range t.watches {
		if last < revision {
			t.countOnce(endedWatches, name, "the last write never came")
		}
	}
	for name, id := range t.leases {
		if !lives(id) {
			t.countOnce(endedLeases, name, "the cluster does not have the lease")
		}
	}
	return Score{t.score.Numbers, maps.Clone(t.score.Texts)}
}
