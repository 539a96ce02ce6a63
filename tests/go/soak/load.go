// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"datum.dev/tests/must"
)

// errWrong marks an answer that no fault explains.
var errWrong = errors.New("WRONG")

func wrong(format string, arguments ...any) error {
	return fmt.Errorf("%w: %s", errWrong, fmt.Sprintf(format, arguments...))
}

// action runs while there is no fault and no load.
type action func(ctx context.Context, c *cluster) error

// step is what one client repeats during a round. After an error, it gets another member.
type step func(ctx context.Context, via *session) error

// workload uses one feature, and knows the right answers. Its actions may be nil.
type workload struct {
	name    string
	begin   action
	clients []step
	pause   time.Duration // between two steps of a client
	check   action
}

func allWorkloads() []workload {
	return []workload{
		historyLimit(), keyLimit(), rights(), registers(), ledger(), releases(retainedFolder),
		releases(largeFolder), configurations(), compactions(), watchers(), backups(), applications(),
		reviews(), rollouts(), signOn(),
		providers(), instances(), leases(), // last, because nobody renews between their beginning and the load
	}
}

// load runs the clients of all workloads.
type load struct {
	clients          sync.WaitGroup
	mendedAt         atomic.Pointer[time.Time]
	done, unanswered atomic.Int64

	mutex   sync.Mutex
	results []error
}

func startLoad(ctx context.Context, c *cluster, workloads []workload) *load {
	l := &load{}
	started := 0
	for _, each := range workloads {
		for _, do := range each.clients {
			via := c.sessions[started%len(c.sessions)]
			started++
			l.clients.Go(func() {
				if err := l.repeat(ctx, do, via, each.pause); err != nil {
					l.mutex.Lock()
					defer l.mutex.Unlock()
					l.results = append(l.results, fmt.Errorf("%s: %w", each.name, err))
				}
			})
		}
	}
	return l
}

// repeat ends with the first step that begins after the fault and succeeds. So a client cannot
// pass by getting only errors.
func (l *load) repeat(run context.Context, do step, via *session, pause time.Duration) error {
	for {
		mendedAt, timeout := l.mendedAt.Load(), stepPatience()
		if mendedAt != nil {
			timeout += time.Since(*mendedAt) // for a busy machine
		}
		ctx, cancel := context.WithTimeout(run, timeout)
		err := do(ctx, via)
		cancel()
		switch {
		case errors.Is(err, errWrong):
			return err
		case run.Err() != nil:
			return nil // the run reports why it has ended
		case err == nil:
			l.done.Add(1)
			if mendedAt != nil {
				return nil
			}
			time.Sleep(pause)
		case mendedAt != nil && time.Since(*mendedAt) > patience():
			return fmt.Errorf("still fails %v after the fault: %w", patience(), err)
		default:
			l.unanswered.Add(1)
			via = via.next
			time.Sleep(100 * time.Millisecond)
		}
	}
}

// finish waits for the clients after the fault is mended, and returns their errors.
func (l *load) finish() []error {
	l.mendedAt.Store(new(time.Now()))
	l.clients.Wait()
	return l.results
}

// waitFor asks until the answer is true, and is wrong if that takes too long.
func waitFor(what string, ask func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience())
	defer cancel()
	return must.Poll(ctx, func(context.Context) error {
		if yes, err := ask(); yes || err != nil {
			return err
		}
		return must.NotYet("%w", wrong("waited %v for %s", patience(), what))
	})
}
