// SPDX-License-Identifier: Apache-2.0

package start

import (
	"context"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

func TestAMistypedPeerUrlCanBeCorrectedInAClusterOfTwo(t *testing.T) {
	s := statefulset.StartNew(t, 2)
	// One of them leads. The other one takes the calls.
	for i := range 2 {
		id := s.NumberOf(i)
		update := func(url string) {
			s.Call(1-i, "an update", func(ctx context.Context, client *clientv3.Client) error {
				_, err := client.MemberUpdate(ctx, id, []string{url})
				return err
			})
		}
		update([]string{s.Pods[5].PeerURL, s.Probes[1]}[i])
		s.Put("mistyped")
		s.Stop(0, 1)
		s.Start(0, 1)
		update(s.Pods[i].PeerURL)
		s.Put("corrected")
	}
}

func TestAMemberThatHasMissedAMoveFindsTheNewAddress(t *testing.T) {
	s := statefulset.StartNew(t, 3)
	s.Stop(2)
	s.Write(0, "has a leader")
	s.Ctl("member", "update", s.IdOf(1), "--peer-urls="+s.Pods[3].PeerURL)
	s.Write(1, "moved")
	s.Stop(0, 1)
	s.Run("mv", "p1.datum", "p3.datum")
	must.Succeed(t, s.Pods[3].Launch("--name=p1"))
	s.Start(2)
	if value := s.Read(2)["k"]; value != "moved" {
		t.Fatalf("p2 has %q", value)
	}
}

func TestTheFormerHostOfASingleMemberYieldsToTheListedOne(t *testing.T) {
	s := statefulset.StartNew(t, 1)
	id := s.IdOf(0)
	s.Stop(0)
	s.Run("cp", "-a", "p0.datum", "p1.datum")
	must.Succeed(t, s.Pods[1].Launch("--name=p0"))
	s.Write(1, "moved")
	s.Pods[1].Datumctl().Output(t, "member", "update", id, "--peer-urls="+s.Pods[1].PeerURL)
	must.Succeed(t, s.Pods[0].Launch("--initial-cluster=p0="+s.Pods[1].PeerURL))
	s.Said(0, "member does not serve.*older copy")
}

func TestAMemberAtAFormerUrlFoundsNoSecondCluster(t *testing.T) {
	s := statefulset.StartNew(t, 1, statefulset.Auto)
	s.Grow()
	s.Ctl("member", "update", s.IdOf(0), "--peer-urls="+s.Pods[5].PeerURL)
	s.Put("kept")
	// With the flag, their lists would name the former URL.
	s.Flags = []string{"--auto-members="}
	s.Restart(0, 1, 2)
	s.Has("kept")
	s.Lose(0)
	s.StartAlone(0)
	s.Said(0, "waiting to join|member does not serve")
}

func TestMembersKnowEachOtherUnderOtherNamesOfTheirAddresses(t *testing.T) {
	s := statefulset.New(t, 3, statefulset.Auto+",http://localhost:*")
	advertised := s.Pods[0].PeerURL
	for _, pod := range s.Pods {
		pod.PeerURL = strings.Replace(pod.PeerURL, "127.0.0.1", "localhost", 1)
	}
	s.Start(s.All()...)
	s.Whole()
	s.Put("second")
	s.Lose(0)
	must.Succeed(t, s.Pods[0].Launch("--initial-cluster=p0="+advertised))
	s.Whole()
	s.Restore("a", "members")
}
