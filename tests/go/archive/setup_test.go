// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"errors"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

// With less, a busy machine causes elections.
const calmElections = "--election-timeout=2000"

func errorOf[T any](_ T, err error) error { return err }

func newArchive(t *testing.T) *Archive {
	a := must.Return[*Archive](t)(New(release.Current(t)))
	t.Cleanup(a.Close)
	return a
}

// endWithTest also fails the test if a server has crashed, or has repaired itself.
func endWithTest(t *testing.T, cluster *launcher.Cluster) *launcher.Cluster {
	cluster.EndWith(t)
	t.Cleanup(func() {
		err := release.LoggedDamage(cluster.Members)
		for _, member := range cluster.Members {
			err = errors.Join(err, member.Crashes())
		}
		must.Succeed(t, err)
	})
	return cluster
}

func waitFor(t *testing.T, server launcher.Gateway, revision int64) Status {
	t.Helper()
	return must.Return[Status](t)(WaitFor(must.Context(t), server, revision))
}

// expectRestored starts a server on the directory that the command makes.
func expectRestored(t *testing.T, a *Archive, want moment, command ...string) {
	t.Helper()
	restored := must.Return[*launcher.Cluster](t)(a.StartRestored(must.Context(t), command, 1))
	defer restored.End(t)
	want.expectAt(t, command[0]+" "+command[1], GatewayOf(restored.Member(0)))
	must.Succeed(t, release.LoggedDamage(restored.Members))
}
