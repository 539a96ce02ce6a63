// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"errors"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func grantServices(t *testing.T, root *clientv3.Client, prefix string) {
	prefix = "/nacos/service/" + prefix
	_, err := root.RoleGrantPermission(must.Context(t), "team", prefix, clientv3.GetPrefixRangeEnd(prefix), clientv3.PermissionType(clientv3.PermReadWrite))
	must.Succeed(t, err)
}

// startProviders gives the user "team" the right to all services, and logs that user in.
func startProviders(t *testing.T, flags ...string) (*launcher.Member, *clientv3.Client, HTTP) {
	t.Parallel()
	cluster, root := startWithRights(t, 1, flags...)
	grantServices(t, root, "")
	member := cluster.Member(0)
	return member, root, must.Return[HTTP](t)(HTTP{Address: member.NacosAddress}.LogIn("team", launcher.Password))
}

// ageOfLeases returns the seconds since all leases were last renewed.
func ageOfLeases(t *testing.T, root *clientv3.Client) (age int64) {
	leases := must.Return[*clientv3.LeaseLeasesResponse](t)(root.Leases(must.Context(t))).Leases
	if len(leases) == 0 {
		t.Fatal("the instance has gone")
	}
	for _, lease := range leases {
		times := must.Return[*clientv3.LeaseTimeToLiveResponse](t)(root.TimeToLive(must.Context(t), lease.ID))
		age = max(age, times.GrantedTTL-times.TTL)
	}
	return age
}

func TestARefusedBeatCountsOnlySoonAfterTokensHaveEnded(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]struct {
		run    func(root *clientv3.Client) error
		counts bool
	}{
		"the same password": {func(root *clientv3.Client) error {
			_, err := root.UserChangePassword(must.Context(t), "team", launcher.Password)
			return err
		}, true},
		"off and on": {func(root *clientv3.Client) error {
			_, offErr := root.AuthDisable(must.Context(t))
			_, onErr := root.AuthEnable(must.Context(t))
			return errors.Join(offErr, onErr)
		}, true},
		"the user is made again": {func(root *clientv3.Client) error {
			_, deleteErr := root.UserDelete(must.Context(t), "team")
			_, addErr := root.UserAdd(must.Context(t), "team", launcher.Password)
			_, grantErr := root.UserGrantRole(must.Context(t), "team", "team")
			return errors.Join(deleteErr, addErr, grantErr)
		}, true},
		"the user is deleted": {func(root *clientv3.Client) error {
			_, err := root.UserDelete(must.Context(t), "team")
			return err
		}, false},
		"a role is added": {func(root *clientv3.Client) error {
			_, err := root.RoleAdd(must.Context(t), "other")
			return err
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			_, root, team := startProviders(t, "--auth-token-ttl=20")
			must.Succeed(t, changeByHTTP(team, "POST", "a", "metadata=preserved.heart.beat.timeout=400000,preserved.ip.delete.timeout=500000"))
			team.Token = "ended"
			ageAfterBeat := func() int64 {
				_, err := beat(team, "a", "")
				wantCode(t, "the beat", err, 403)
				time.Sleep(time.Second)
				return ageOfLeases(t, root)
			}
			must.Happen(t, "the grace of the start ends", func() bool { return ageAfterBeat() > 8 })
			must.Succeed(t, event.run(root))
			if event.counts {
				must.Happen(t, "a beat counts", func() bool { return ageAfterBeat() < 8 })
				return
			}
			for range 3 {
				if ageAfterBeat() < 8 {
					t.Fatal("a beat counts")
				}
			}
		})
	}
}

func TestARefusedRegistrationRenewsTheEarlierLease(t *testing.T) {
	member, root, team := startProviders(t)
	register := func(token string, instances ...Fields) error {
		connection := Connect(t, team.Address, clientIP)
		connection.Token = token
		return connection.Register("orders", instances...)
	}
	must.Succeed(t, register(team.Token, At("b", nil)))
	must.Return[*clientv3.AuthUserChangePasswordResponse](t)(root.UserChangePassword(must.Context(t), "team", launcher.Password))
	must.Succeed(t, member.Restart())
	ageAfter := func(token string) int64 {
		wantCode(t, "the registration", register(token, At("a", nil), At("b", nil)), 403)
		time.Sleep(time.Second)
		return ageOfLeases(t, root)
	}
	must.Happen(t, "a stranger renews nothing", func() bool { return ageAfter("") > 8 })
	must.Happen(t, "the ended token renews", func() bool { return ageAfter(team.Token) < 8 })
}
