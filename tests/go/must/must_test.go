// SPDX-License-Identifier: Apache-2.0

package must

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"
)

// witness notes that a test would have ended.
type witness struct {
	testing.TB
	ended bool
}

func (w *witness) Fatalf(string, ...any) { w.ended = true }

func returning(results ...error) func(context.Context) error {
	return func(context.Context) (err error) {
		err, results = results[0], results[1:]
		return err
	}
}

func TestOnlyRecoverRepeatsAnError(t *testing.T) {
	Eventually(t, "a value", returning(NotYet("one"), ErrNotYet, nil))
	Recover(t, "a fault", returning(io.EOF, io.EOF, nil))
	w := &witness{TB: t}
	if Eventually(w, "an error", returning(ErrNotYet, io.EOF, nil)); !w.ended {
		t.Error("Eventually has repeated an error")
	}
}

func TestAWaitEndsWithTheLastError(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := Poll(ctx, AcrossFault(time.Millisecond, func(attempt context.Context) error {
		<-attempt.Done()
		cancel()
		return io.EOF
	}))
	if !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}
