// SPDX-License-Identifier: Apache-2.0

// Package auth tests TLS and authentication with real processes. The tests check which clients a
// member accepts, and which error the other clients get.
package auth

import (
	"testing"
	"time"

	"datum.dev/tests/environment/calendar"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// start runs a cluster that ends with the test.
func start(t *testing.T, options launcher.Options) *launcher.Cluster {
	t.Helper()
	options.Binary = launcher.ServerBinary()
	// With less, a busy machine causes elections.
	options.Flags = append(options.Flags, "--election-timeout=2000")
	cluster, err := launcher.StartWith(options)
	must.Succeed(t, err)
	cluster.EndWith(t)
	return cluster
}

// withWrongClocks returns a place for each offset of the calendar clock.
func withWrongClocks(t *testing.T, offsets ...time.Duration) []launcher.Place {
	t.Helper()
	var places []launcher.Place
	for _, offset := range offsets {
		places = append(places, launcher.Place{Environment: calendar.New(t, offset).Environment})
	}
	return places
}
