// SPDX-License-Identifier: Apache-2.0

package latency

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/environment/slow"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The round trip is almost four of the default heartbeat intervals.
var farLink = slow.Link{RoundTrip: 190 * time.Millisecond, BytesPerSecond: 4 << 20}

// farMember returns a member that other members reach over a slow link. It does not run yet.
func farMember(t *testing.T, name string) *launcher.Member {
	ports, err := launcher.FreePorts(3)
	must.Succeed(t, err)
	client, peer := fmt.Sprint("http://127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])
	relay := fmt.Sprint("127.0.0.1:", ports[2])
	advertised := "http://" + relay
	member := launcher.Program(name, launcher.ServerBinary(), t.TempDir(), []string{
		"--name=" + name, "--listen-client-urls=" + client, "--advertise-client-urls=" + client,
		"--listen-peer-urls=http://" + peer, "--initial-advertise-peer-urls=" + advertised,
		"--strict-reconfig-check=false",
	}, nil)
	member.ClientURL, member.PeerURL = client, advertised
	var links slow.Links
	links.Set(farLink)
	must.Succeed(t, links.Relay(relay, peer, member.Pid))
	t.Cleanup(links.Close)
	member.EndWith(t)
	return member
}

func initialCluster(members []*launcher.Member) string {
	var places []string
	for _, member := range members {
		places = append(places, member.Name+"="+member.PeerURL)
	}
	return "--initial-cluster=" + strings.Join(places, ",")
}

func farCluster(t *testing.T, size int) []*launcher.Member {
	var members []*launcher.Member
	for i := range size {
		members = append(members, farMember(t, fmt.Sprint("n", i+1)))
	}
	for _, member := range members {
		must.Succeed(t, member.Launch(initialCluster(members)))
	}
	for _, member := range members {
		must.Succeed(t, member.WaitReady(must.Patience))
	}
	return members
}

// useAllTimers sends each kind of request that needs other members. True if `member` leads.
func useAllTimers(t *testing.T, member *launcher.Member) bool {
	client, ctx := member.ClientFor(t), must.Context(t)
	// This also waits for a leader. Unlike a write, a read is repeated by the client.
	_, err := client.Get(ctx, "key")
	must.Succeed(t, err)
	lease, err := client.Grant(ctx, 600)
	must.Succeed(t, err)
	_, err = client.Put(ctx, "key", member.Name, clientv3.WithLease(lease.ID))
	must.Succeed(t, err)
	_, err = client.KeepAliveOnce(ctx, lease.ID)
	must.Succeed(t, err)
	left, err := client.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys())
	must.Succeed(t, err)
	if left.TTL <= 0 || len(left.Keys) != 1 {
		t.Errorf("%s: the lease is %v", member.Name, left)
	}
	status, err := client.Status(ctx, member.Endpoint())
	must.Succeed(t, err)
	return status.Leader == status.Header.MemberId
}

func TestFiveMembersThatAreFarApartServeAndFailOver(t *testing.T) {
	t.Parallel()
	var leader, follower *launcher.Member
	for _, member := range farCluster(t, 5) {
		if useAllTimers(t, member) {
			leader = member
		} else {
			follower = member
		}
	}
	if leader == nil {
		t.Fatal("no member leads")
	}
	must.Succeed(t, leader.Kill9())
	useAllTimers(t, follower)
}

// On a slow link, a promotion takes long enough for a probe to come before it.
func TestANewVoterVotesWhenItIsReady(t *testing.T) {
	t.Parallel()
	members := farCluster(t, 2)
	added := farMember(t, "added")
	_, err := members[0].ClientFor(t).MemberAdd(must.Context(t), []string{added.PeerURL})
	must.Succeed(t, err)
	must.Succeed(t, added.Launch(initialCluster(append(members, added)), "--initial-cluster-state=existing"))
	must.Happen(t, "the new member is ready", func() bool {
		// Without the read, the probe takes no round trip.
		response, err := http.Get(added.ClientURL + "/readyz?exclude=linearizable_read")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
	must.Succeed(t, members[1].Kill9())
	useAllTimers(t, added)
}

// The entry needs five seconds, which is more than two election timeouts.
func TestALargeApplyOnASlowLinkCausesNoElection(t *testing.T) {
	t.Parallel()
	var edits []string
	for i := range 20 {
		edits = append(edits, fmt.Sprintf(`{"key":"a%03d","value":"%s"}`, i, strings.Repeat("AAAA", 340_000)))
	}
	for _, member := range farCluster(t, 2) {
		if !useAllTimers(t, member) {
			continue
		}
		client := member.ClientFor(t)
		before, err := client.Status(must.Context(t), member.Endpoint())
		must.Succeed(t, err)
		response, err := http.Post(member.ClientURL+"/datum/v1/apply", "application/json",
			strings.NewReader(`{"edits":[`+strings.Join(edits, ",")+"]}"))
		must.Succeed(t, err)
		defer response.Body.Close()
		answer, err := io.ReadAll(response.Body)
		must.Succeed(t, err)
		// On a busy machine the relay is slower than its link. The entry must still arrive.
		if response.StatusCode != http.StatusOK && !strings.Contains(string(answer), `request timed out"`) {
			t.Fatal(string(answer))
		}
		must.Eventually(t, "the keys of the apply", func(ctx context.Context) error {
			got, err := client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
			switch {
			case err != nil:
				return err
			case got.Header.RaftTerm != before.RaftTerm:
				return fmt.Errorf("term %d follows term %d", got.Header.RaftTerm, before.RaftTerm)
			case got.Count != int64(len(edits))+1: // useAllTimers has written one key
				return must.NotYet("there are %d", got.Count)
			}
			return nil
		})
		return
	}
	t.Fatal("no member leads")
}
