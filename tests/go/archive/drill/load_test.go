// SPDX-License-Identifier: Apache-2.0

package drill

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	writers = 4
	// More than a writer makes in the time that a test may take.
	writesMax  = 100_000
	writePause = 10 * time.Millisecond
)

// A load writes to one cluster. Each write adds a key, and changes what the applications follow.
// Nothing is repeated: a writer ends at its first error.
type load struct {
	*testing.T
	stops   atomic.Bool
	running sync.WaitGroup

	mutex sync.Mutex
	// The revision of each key whose write was acknowledged.
	acknowledged map[string]int64
	firstError   error
}

func startLoad(t *testing.T, client *clientv3.Client, name string) *load {
	l := &load{T: t, acknowledged: map[string]int64{}}
	for writer := range writers {
		l.running.Go(func() {
			for i := 0; i < writesMax && !l.stops.Load() && l.write(client, fmt.Sprintf("%s-%d-%d", name, writer, i)); i++ {
				time.Sleep(writePause)
			}
		})
	}
	return l
}

func (l *load) write(client *clientv3.Client, id string) bool {
	ctx, cancel := context.WithTimeout(l.Context(), must.Patience)
	defer cancel()
	key := "/load/" + id
	response, err := client.Txn(ctx).Then(clientv3.OpPut(key, ""), clientv3.OpPut("/shop/last", id)).Commit()
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if err == nil {
		l.acknowledged[key] = response.Header.Revision
	}
	l.firstError = cmp.Or(l.firstError, err)
	return err == nil
}

func (l *load) progress() (int, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return len(l.acknowledged), l.firstError
}

// goesOn waits for more writes. None may have failed so far.
func (l *load) goesOn() {
	l.Helper()
	before, _ := l.progress()
	must.Eventually(l, "the load goes on", func(context.Context) error {
		count, err := l.progress()
		if err == nil && count < before+200 {
			return must.ErrNotYet
		}
		return err
	})
}

// stop waits for the writes that are under way, and returns all that were acknowledged.
func (l *load) stop() map[string]int64 {
	l.stops.Store(true)
	l.running.Wait()
	return l.acknowledged
}
