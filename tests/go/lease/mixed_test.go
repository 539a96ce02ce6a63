// SPDX-License-Identifier: Apache-2.0

package lease

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// onThree runs the check on three members. Under `tools/dev upgrade`, it runs on two mixed clusters.
// Their first leader is the only member of its build, so a kill lets the other build lead.
func onThree(t *testing.T, check func(*testing.T, *launcher.Cluster)) {
	old := os.Getenv("DATUM_OLD_RELEASE")
	if old == "" {
		check(t, launcher.ForTest(t, 3))
		return
	}
	for name, oldLeads := range map[string]bool{"old leader": true, "new leader": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := launcher.ForTestWith(t, launcher.Options{Members: 3,
				Prepare: func(cluster *launcher.Cluster, member *launcher.Member) error {
					if (member == cluster.Member(0)) == oldLeads {
						member.UseBinary(filepath.Join(old, "server"))
					}
					return nil
				}})
			first := cluster.Member(0).Endpoint()
			status, err := connect(t, first).Status(deadline(t, must.Patience), first)
			must.Succeed(t, err)
			must.Recover(t, "the first member leads", func(ctx context.Context) error {
				leader, err := cluster.Leader(ctx)
				if err == nil {
					_, err = connect(t, leader.Endpoint()).MoveLeader(ctx, status.Header.MemberId)
				}
				return err
			})
			check(t, cluster)
		})
	}
}
