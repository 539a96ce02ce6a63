// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"testing"
	"time"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

func TestDatumctlWatchLeavesAFrozenMember(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 3, "--grpc-keepalive-min-time=100ms")
	watches := []*rig.Program{rig.Start(t, r.Command("watch", "k", "--rev=2")),
		rig.Start(t, r.Command("watch", "k", "--rev=2", "--keepalive-time=1s"))}
	r.Ctl("put", "k", "first")
	for _, watch := range watches {
		watch.Await("first")
	}
	// gRPC's own limit would end the pings of the second one within this time.
	time.Sleep(4 * time.Second)
	must.Succeed(t, r.Member(0).Pause())
	defer r.Member(0).Resume()
	r.Faulty = true
	r.Write("k", "second")
	for _, watch := range watches {
		watch.Await("second")
	}
}
