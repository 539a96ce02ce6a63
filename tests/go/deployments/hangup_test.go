// SPDX-License-Identifier: Apache-2.0

package deployments

import (
	"syscall"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestOnlyAServiceSurvivesAHangup(t *testing.T) {
	member := launcher.ForTest(t, 1).Member(0)
	must.Succeed(t, member.Stop())
	// Under nohup, the server would inherit that the signal is ignored.
	member.Place.Prefix = []string{"env", "--default-signal=HUP"}
	must.Succeed(t, member.Restart())
	must.Succeed(t, syscall.Kill(member.Pid(), syscall.SIGHUP))
	must.Happen(t, "the end", func() bool { return !member.Running() })

	member.Place.Environment = []string{"NOTIFY_SOCKET=" + newSystemd(t).path}
	must.Succeed(t, member.Restart())
	must.Succeed(t, syscall.Kill(member.Pid(), syscall.SIGHUP))
	must.Succeed(t, member.Stop())
}
