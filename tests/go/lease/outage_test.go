// SPDX-License-Identifier: Apache-2.0

package lease

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// Nobody can renew a lease for longer than its TTL. Afterwards its client still has it, and an
// abandoned lease still ends.
func TestALeaseDoesNotAgeInAnOutage(t *testing.T) {
	t.Parallel()
	const ttl = 6
	pause, resume := (*launcher.Member).Pause, (*launcher.Member).Resume
	for name, outage := range map[string]struct {
		members      int
		sparesLeader bool
	}{
		"the only member pauses":      {1, false},
		"all members pause":           {3, false},
		"the leader loses its quorum": {3, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := launcher.ForTest(t, outage.members)
			ctx := deadline(t, 100*time.Second)
			leader := must.Return[*launcher.Member](t)(cluster.Leader(ctx))
			signal := func(send func(*launcher.Member) error) {
				for _, member := range cluster.Members {
					if member == leader && outage.sparesLeader {
						continue
					}
					if err := send(member); err != nil {
						t.Fatal(err)
					}
				}
			}
			client := connect(t, leader.Endpoint())
			abandoned := must.Return[*clientv3.LeaseGrantResponse](t)(client.Grant(ctx, 2)).ID
			kept := must.Return[*clientv3.LeaseGrantResponse](t)(client.Grant(ctx, ttl)).ID
			// A member that applied the grant only after the outage would hide the fault.
			for _, endpoint := range cluster.Endpoints() {
				must.Return[*clientv3.LeaseLeasesResponse](t)(connect(t, endpoint).Leases(ctx))
			}
			signal(pause)
			time.Sleep((ttl + 1) * time.Second)
			signal(resume)
			for ended := false; !ended; time.Sleep(100 * time.Millisecond) {
				ended = must.Return[*clientv3.LeaseTimeToLiveResponse](t)(client.TimeToLive(ctx, abandoned)).TTL == -1
				if _, err := client.KeepAliveOnce(ctx, kept); err != nil {
					t.Fatalf("a renewal after the outage: %v", err)
				}
			}
		})
	}
}
