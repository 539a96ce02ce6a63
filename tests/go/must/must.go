// SPDX-License-Identifier: Apache-2.0

// Package must ends a test whose condition does not hold, at once or after a wait.
//
// A test that repeats each error would pass if most calls failed. So only Recover does that, and
// only across a fault that the test has made.
package must

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// Patience limits each wait. It is long, because the machine may be busy.
const Patience = 2 * time.Minute

// Context ends after Patience, or with the test. A shorter limit would fail on a busy machine.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	t.Cleanup(cancel)
	return ctx
}

// Succeed ends the test if there is an error.
func Succeed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Return is Succeed for a call that also returns a value.
func Return[T any](t testing.TB) func(T, error) T {
	return func(value T, err error) T {
		t.Helper()
		Succeed(t, err)
		return value
	}
}

// ErrNotYet marks an answer that is no failure, but not the awaited one.
var ErrNotYet = errors.New("not yet")

// NotYet is fmt.Errorf for an ErrNotYet.
func NotYet(format string, arguments ...any) error {
	return fmt.Errorf("%w: %w", ErrNotYet, fmt.Errorf(format, arguments...))
}

// Poll repeats the call while it returns ErrNotYet and ctx lasts. It returns the last result.
func Poll(ctx context.Context, try func(context.Context) error) error {
	first := time.Now()
	for {
		began := time.Now()
		err := try(ctx)
		if !errors.Is(err, ErrNotYet) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		// A cheap call sees the change soon. A costly one, or a long wait, leaves the CPU to the servers.
		case <-time.After(min(5*time.Millisecond+10*time.Since(began)+time.Since(first)/50, 400*time.Millisecond)):
		}
	}
}

// AcrossFault makes Poll repeat each error of a call, and limits each attempt. One that times out
// may still take effect.
func AcrossFault(limit time.Duration, try func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if err := try(ctx); err != nil {
			return NotYet("%w", err)
		}
		return nil
	}
}

// Eventually waits for an effect. Any error but ErrNotYet ends the test at once.
func Eventually(t testing.TB, what string, try func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	if err := Poll(ctx, try); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// Happen is Eventually for a condition.
func Happen(t testing.TB, what string, holds func() bool) {
	t.Helper()
	Eventually(t, what, func(context.Context) error {
		if holds() {
			return nil
		}
		return ErrNotYet
	})
}

// Recover repeats a call until it succeeds. The test must have made a fault that explains its errors.
func Recover(t testing.TB, what string, try func(context.Context) error) {
	t.Helper()
	Eventually(t, what, AcrossFault(10*time.Second, try))
}

// RecoverIf is Recover once the test has made a fault, and Eventually before that.
func RecoverIf(t testing.TB, disturbed bool, what string, try func(context.Context) error) {
	t.Helper()
	if disturbed {
		Recover(t, what, try)
	} else {
		Eventually(t, what, try)
	}
}
