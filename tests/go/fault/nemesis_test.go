// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"os"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// Runs all faults that need no namespaces for one minute. `tools/dev fault` runs them for longer.
func TestAMinuteOfFaults(t *testing.T) {
	err := RunNemesis(NemesisOptions{Binary: os.Getenv(launcher.ServerVariable),
		Length: time.Minute, Seed: must.Seed(t), Local: true,
		Print: t.Logf})
	if err != nil {
		t.Fatal(err)
	}
}

// This test shows that the test above finds stale reads.
func TestStaleReadsAreFound(t *testing.T) {
	err := RunNemesis(NemesisOptions{Binary: os.Getenv(launcher.ServerVariable),
		Length: 10 * time.Second, Seed: 1, Local: true, Only: []string{"pause"}, StaleReads: true,
		Print: func(string, ...any) {}})
	// A stale read always has an old revision. It has an old value only if its key has just changed.
	if err == nil || !strings.Contains(err.Error(), "VIOLATION: back in time") {
		t.Fatalf("not found: %v", err)
	}
}
