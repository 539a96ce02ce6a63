// SPDX-License-Identifier: Apache-2.0

package lease

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// The ways in which members end, and how much longer a lease may last after each restart. This
// extra time is the time since the lease was last written to the file, and the time that a start
// takes.
var ends = map[string]struct {
	end  func(*launcher.Member) error
	late time.Duration
}{
	"stopped": {(*launcher.Member).Stop, 300 * time.Millisecond},
	"killed":  {(*launcher.Member).Kill9, 1500 * time.Millisecond},
}

// restart ends all members and starts them again. It returns how long no member served.
func restart(t *testing.T, cluster *launcher.Cluster, end func(*launcher.Member) error) time.Duration {
	t.Helper()
	failed := make(chan error, len(cluster.Members))
	ended := time.Now()
	for _, member := range cluster.Members {
		go func() { failed <- end(member) }()
	}
	for range cluster.Members {
		if err := <-failed; err != nil {
			t.Fatal(err)
		}
	}
	if err := cluster.RestartAll(); err != nil {
		t.Fatal(err)
	}
	return time.Since(ended)
}

// A lease expires although its only member is always restarted before the TTL has passed.
func TestALeaseExpiresAlthoughItsMemberRestartsRepeatedly(t *testing.T) {
	const ttl, life = 8 * time.Second, 3 * time.Second
	for name, how := range ends {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := launcher.ForTest(t, 1)
			ctx := deadline(t, 100*time.Second)
			client := connect(t, cluster.Endpoints()...)
			grant := must.Return[*clientv3.LeaseGrantResponse](t)(client.Grant(ctx, int64(ttl.Seconds())))
			must.Return[*clientv3.PutResponse](t)(client.Put(ctx, "k", "v", clientv3.WithLease(grant.ID)))
			granted, down, restarts := time.Now(), time.Duration(0), 0
			for began := granted; must.Return[*clientv3.GetResponse](t)(client.Get(ctx, "k")).Count == 1; {
				if time.Since(began) >= life {
					down += restart(t, cluster, how.end)
					restarts++
					began = time.Now()
				}
				time.Sleep(20 * time.Millisecond)
			}
			up := time.Since(granted) - down
			t.Logf("the lease expired after a running time of %v and %d restarts", up, restarts)
			if most := ttl + time.Second + time.Duration(restarts)*how.late; up > most || restarts < 2 {
				t.Errorf("the lease had to expire after %v at most", most)
			}
			// The TTL also runs during a start, after the state was loaded.
			if up < ttl-time.Duration(restarts)*500*time.Millisecond {
				t.Error("the lease expired too early")
			}
		})
	}
}

// All members restart at the same time, so no other member knows the renewals.
func TestTheRemainingTimeSurvivesARestartOfAll(t *testing.T) {
	for name, how := range ends {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := launcher.ForTest(t, 3)
			ctx := deadline(t, 100*time.Second)
			client := connect(t, cluster.Endpoints()...)
			silent := must.Return[*clientv3.LeaseGrantResponse](t)(client.Grant(ctx, 60)).ID
			renewed := must.Return[*clientv3.LeaseGrantResponse](t)(client.Grant(ctx, 60)).ID
			time.Sleep(5 * time.Second)
			for i := 0; i < 2; i++ {
				// An acknowledged renewal survives, even if the members end directly after it.
				must.Return[*clientv3.LeaseKeepAliveResponse](t)(client.KeepAliveOnce(ctx, renewed))
				// This write is newer than the members' lease files.
				must.Return[*clientv3.PutResponse](t)(client.Put(ctx, "busy", ""))
				restart(t, cluster, how.end)
			}
			left := must.Return[*clientv3.LeaseTimeToLiveResponse](t)(client.TimeToLive(ctx, silent)).TTL
			if left < 45 || left > 57 {
				t.Errorf("the remaining TTL is %d of 60 s after more than 5 s", left)
			}
			left = must.Return[*clientv3.LeaseTimeToLiveResponse](t)(client.TimeToLive(ctx, renewed)).TTL
			if left < 55 {
				t.Errorf("the remaining TTL is %d of 60 s just after a renewal", left)
			}
		})
	}
}
