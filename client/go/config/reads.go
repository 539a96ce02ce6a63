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
	count atomic.Int64
}

func (r *reads) note(name string) {
	if r == nil || r.count.Load() > readKeysMax {
		return
	}
	if _, isKnown := r.names.Load(name); !isKnown {
		r.names.Store(name, nil)
		r.count.Add(1)
	}
}

func (r *reads) noteAll() {
	if r != nil {
		r.count.Store(readKeysMax + 1)
	}
}

func (r *reads) checksums(prefix string) (all []uint32) {
	if r.count.Load() > readKeysMax {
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
