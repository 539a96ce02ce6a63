// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"errors"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// This test starts servers that do not sync, and checks that the power cuts of TestPowerCuts make
// them lose writes. Otherwise TestPowerCuts would prove nothing.
func TestAServerThatDoesNotSyncLosesWritesInAPowerCut(t *testing.T) {
	must.BeRoot(t, "it mounts disks")
	shim, err := NewShim(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	// Members that never sync lose their identities too, and then never form a cluster again.
	lie := func() error { return shim.Order("sync-lies") }
	err = LosePower(PowerOptions{Binary: launcher.ServerBinary(), Rounds: 1, Seed: 1,
		Environment: shim.Environment(), Started: lie, Print: t.Logf})
	if !errors.Is(err, ErrLost) {
		t.Fatalf("not found: %v", err)
	}
	t.Log(err)
}

func TestPowerCuts(t *testing.T) {
	must.BeRoot(t, "it mounts disks")
	err := LosePower(PowerOptions{Binary: launcher.ServerBinary(), Rounds: 2, Seed: 2,
		Print: t.Logf})
	if err != nil {
		t.Fatal(err)
	}
}

func TestPowerCutsWithoutDirectWrites(t *testing.T) {
	must.BeRoot(t, "it mounts disks")
	shim, err := NewShim(t.TempDir())
	must.Succeed(t, err)
	must.Succeed(t, shim.Order("no-direct"))
	must.Succeed(t, LosePower(PowerOptions{Binary: launcher.ServerBinary(), Rounds: 1, Seed: 3,
		Environment: shim.Environment(), Print: t.Logf}))
}
