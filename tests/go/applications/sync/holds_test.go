// SPDX-License-Identifier: Apache-2.0

// These helpers hold a program at a known point, so that no test depends on its speed.

package sync

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

// For a wait that cannot succeed. The applications are listed once, however short it is.
const briefly = "--wait-timeout=300ms"

// A gate holds commands of sync until it opens, or until the test ends.
type gate struct {
	t      testing.TB
	folder string
}

func newGate(t testing.TB) gate {
	return gate{t, rig.Folder(t, rig.Files{"closed": "", "unreached": ""})}
}

// String returns the shell command that waits at the gate.
func (g gate) String() string {
	return fmt.Sprintf("{ rm -f '%[1]s/unreached'; while [ -e '%[1]s/closed' ]; do sleep .1; done; }", g.folder)
}

func (g gate) awaitArrival() {
	g.t.Helper()
	must.Happen(g.t, "a command reaches the gate", func() bool { return !exists(g.folder + "/unreached") })
}

func (g gate) open() { must.Succeed(g.t, os.Remove(g.folder+"/closed")) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func freeze(programs ...*rig.Program) { rig.SignalAll(programs, syscall.SIGSTOP) }

func thaw(programs ...*rig.Program) { rig.SignalAll(programs, syscall.SIGCONT) }

// awaitListing returns when the one command that waits has judged a listing that began after this call.
func awaitListing(r *rig.Rig) {
	r.Helper()
	begun := func() float64 {
		return must.Return[float64](r)(r.Member(0).Metric(
			`grpc_server_started_total{grpc_method="List",grpc_service="datum.applications.Applications",grpc_type="unary"}`))
	}
	// A poll lists a second time if it meets a new application. The next poll shows that both are judged.
	before := begun()
	must.Happen(r, "the command lists the applications", func() bool { return begun() >= before+4 })
}

// startCountedWait returns when the leader has written whom the wait of this command expects.
func startCountedWait(r *rig.Rig, arguments ...string) *rig.Program {
	r.Helper()
	before := r.LogIndex()
	program := rig.Start(r, r.Command(arguments...))
	program.Await("Written")
	must.Happen(r, "the leader counts the applications", func() bool { return r.LogIndex() >= before+2 })
	// The index also counts an entry that is not on the disk yet.
	r.Write("/other", "")
	return program
}
