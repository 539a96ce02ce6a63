// SPDX-License-Identifier: Apache-2.0

package config

import (
	"hash/crc32"
	"sync"
	"sync/atomic"

	"datum.dev/client/go/applicationspb"
)

const readKeysMax = int64(applicationspb.ReportRequest_LIST_BYTES_MAX) / crc32.Size

// reads has the names that the application has looked for. A rollout of other keys would learn
// nothing from this application. A nil value notes nothing.
type reads struct {
	// True for a loose read: one outside the bindings, which may happen only at the start.
	names sync.Map
	// Above readKeysMax, all keys count as read.
	count                       atomic.Int64
	hasListed, hasListedLoosely atomic.Bool
	// names was full at a loose read, so any key may have been read loosely.
	hasLostLoose atomic.Bool
	// The keys of the trial that were read loosely, and only before the trial. The value is true if
	// a call of Names is enough to see the change.
	untried sync.Map
	// Has a *use for each binding without a callback.
	uses sync.Map
}

// A use tells whether the application has got the value of a trial from a binding without a
// callback. Such a value may be used only at the start too.
type use struct {
	reads   reads
	wasGot  atomic.Bool
	untried atomic.Pointer[string]
}

// noteGet seldom writes, because each request of an application may call it.
func (u *use) noteGet() {
	if !u.wasGot.Load() {
		u.wasGot.Store(true)
	}
	if u.untried.Load() != nil {
		u.untried.Store(nil)
	}
}

func (u *use) beginTrial(t *trial) {
	u.reads.beginTrial(t)
	u.untried.Store(nil)
	// If Get was never called, the binding's read function may put the values to use by itself.
	if name := u.reads.anyUntried(); name != "" && u.wasGot.Load() {
		u.untried.Store(&name)
	}
}

func (r *reads) note(name string, view *View) {
	if r == nil {
		return
	}
	view.ownReads.note(name, &View{})
	if view.rollout != 0 {
		r.untried.Delete(name)
	}
	wasLoose, isKnown := r.names.Load(name)
	if !isKnown && r.count.Load() <= readKeysMax {
		if wasLoose, isKnown = r.names.LoadOrStore(name, !view.isBound); !isKnown {
			r.count.Add(1)
		}
	} else if !isKnown && !view.isBound && !r.hasLostLoose.Load() {
		r.hasLostLoose.Store(true)
	}
	if wasLoose == false && !view.isBound {
		r.names.Store(name, true)
	}
}

func (r *reads) noteAll(view *View) {
	if r == nil {
		return
	}
	view.ownReads.noteAll(&View{})
	r.hasListed.Store(true)
	if view.isBound {
		return
	}
	r.hasListedLoosely.Store(true)
	if view.rollout != 0 {
		for name := range r.untried.Range {
			r.untried.CompareAndDelete(name, true)
		}
	}
}

func (r *reads) beginTrial(t *trial) {
	r.untried.Clear()
	for name, change := range t.changes {
		if isLoose, _ := r.names.Load(name); isLoose == true {
			r.untried.Store(name, change.Deleted)
		} else if change.ModRevision == 0 && r.hasListedLoosely.Load() {
			r.untried.Store(name, true)
		} else if r.hasLostLoose.Load() {
			r.untried.Store(name, change.Deleted)
		}
	}
}

func (r *reads) anyUntried() string {
	for name := range r.untried.Range {
		return name.(string)
	}
	for one := range r.uses.Range {
		if name := one.(*use).untried.Load(); name != nil {
			return *name
		}
	}
	return ""
}

func (r *reads) checksums(prefix string) (all []uint32) {
	if r.hasListed.Load() || r.count.Load() > readKeysMax {
		return nil
	}
	for name := range r.names.Range {
		all = append(all, crc32.Checksum([]byte(prefix+name.(string)), crc32.MakeTable(crc32.Castagnoli)))
	}
	if all == nil {
		// An empty list would mean all keys.
		return []uint32{0}
	}
	return all
}
