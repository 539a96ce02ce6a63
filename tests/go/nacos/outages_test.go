// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"errors"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// In each case the provider closes its old connection, as Nacos's clients do when they move.
func TestNoInstanceLeavesBecauseOfTheMembers(t *testing.T) {
	t.Parallel()
	for name, trouble := range map[string]func(*launcher.Cluster, *GRPC) error{
		"AllStop": func(c *launcher.Cluster, _ *GRPC) error {
			return errors.Join(c.Member(0).Stop(), c.Member(1).Kill9(), c.Member(2).Stop(), c.RestartAll())
		},
		"ItsMemberHangs": func(c *launcher.Cluster, provider *GRPC) error {
			paused := c.Member(0).Pause()
			time.Sleep(3 * time.Second)
			provider.Close()
			return errors.Join(paused, c.Member(0).Resume())
		},
		"NoQuorumForLongerThanTheLease": func(c *launcher.Cluster, _ *GRPC) error {
			paused := errors.Join(c.Member(1).Pause(), c.Member(2).Pause())
			time.Sleep(67 * time.Second)
			return errors.Join(paused, c.Member(1).Resume(), c.Member(2).Resume())
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := Start(t, 3)
			web := HTTP{Address: cluster.Member(1).NacosAddress}
			provider := Connect(t, cluster.Member(0).NacosAddress, clientIP)
			must.Succeed(t, provider.Register("orders", At("a", nil), At("b", nil)))
			must.Succeed(t, trouble(cluster, provider))
			provider.Close()
			publish(t, acrossFault{t, web}, Named("quorum"), "is back")
			// Longer than the grace of leases.
			time.Sleep(6 * time.Second)
			wantInstances(t, web.Address, "a:80 b:80")

			// Its next connection can end both without a wait for the old lease.
			provider = Connect(t, web.Address, clientIP)
			must.Succeed(t, changeByGRPC(provider, "InstanceRequest", "deregisterInstance", "b", true))
			must.Succeed(t, provider.Register("orders", At("a", nil)))
			provider.Close()
			awaitInstances(t, web, "")
		})
	}
}

func TestAMemberThatHasJustLostItsQuorumTakesNoNewClient(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 2)
	must.Succeed(t, cluster.Member(1).Kill9())
	if connection, err := Dial(cluster.Member(0).NacosAddress, clientIP); err == nil {
		connection.Close()
		t.Error("the client would give up its subscriptions for this connection")
	}
}
