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
	names sync.Map
	// Above readKeysMax, all keys count as read.
	count     atomic.Int64
	hasListed atomic.Bool
	// The names of a trial that were read only before it, perhaps only at the start.
	untried sync.Map
}

func (r *reads) note(name string, isTrial bool) {
	if r == nil {
		return
	}
	if isTrial {
		r.untried.Delete(name)
	}
	if _, isKnown := r.names.Load(name); !isKnown && r.count.Load() <= readKeysMax {
		r.names.Store(name, nil)
		r.count.Add(1)
	}
}

func (r *reads) noteAll(isTrial bool) {
	if r == nil {
		return
	}
	r.hasListed.Store(true)
	if isTrial {
		r.untried.Clear()
	}
}

func (r *reads) beginTrial(t *trial) {
	r.untried.Clear()
	for name := range t.changes {
		if _, wasRead := r.names.Load(name); wasRead {
			r.untried.Store(name, nil)
		}
	}
}

func (r *reads) anyUntried() string {
	for name := range r.untried.Range {
		return name.(string)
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
