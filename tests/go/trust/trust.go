// SPDX-License-Identifier: Apache-2.0

// Package trust tests TLS and authentication with real processes. The tests check which clients a
// member accepts, and which error the other clients get.
package trust

import (
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

//go:embed shim/wrong_clock.c
var wrongClockSource string

// start runs a cluster that ends with the test.
func start(t *testing.T, options launcher.Options) *launcher.Cluster {
	t.Helper()
	options.Binary = os.Getenv(launcher.ServerVariable)
	// With less, a busy machine causes elections.
	options.Flags = append(options.Flags, "--election-timeout=2000")
	cluster, err := launcher.StartWith(options)
	must.Succeed(t, err)
	t.Cleanup(cluster.Close)
	return cluster
}

// withWrongClocks returns a place for each offset of the calendar clock, in seconds.
func withWrongClocks(t *testing.T, offsets ...string) []launcher.Place {
	t.Helper()
	library := filepath.Join(t.TempDir(), "wrong_clock.so")
	compile := exec.Command("cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-")
	compile.Stdin = strings.NewReader(wrongClockSource)
	if output, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("cc: %v\n%s", err, output)
	}
	var places []launcher.Place
	for _, offset := range offsets {
		places = append(places, launcher.Place{
			Environment: []string{"LD_PRELOAD=" + library, "CLOCK_OFFSET_SECONDS=" + offset}})
	}
	return places
}
