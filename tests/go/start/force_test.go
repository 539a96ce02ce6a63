// SPDX-License-Identifier: Apache-2.0

// Package start tests which data a member serves after a start (docs/design/start.md).
package start

import (
	"strings"
	"testing"

	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

func TestAForgottenForceFlagSplitsNoCluster(t *testing.T) {
	s := statefulset.New(t, 1, statefulset.Auto)
	s.StartAlone(0, "--force-new-cluster")
	s.Whole()
	s.Grow()
	// The flag has stayed on p0, and comes to p1 with a copied configuration.
	s.Flags = []string{"--force-new-cluster"}
	for i := range 2 {
		s.Restart(i)
		s.Whole()
	}
	s.Put("one cluster")
	s.Has("one cluster")
}

func TestAForcedCopyWithTheListOfProductionYieldsToIt(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Put("production")
	s.Has("production")
	s.Stop(0, 1, 2)
	s.Run("cp", "-a", "p0.datum", "p3.datum")
	list := strings.Replace(s.List(), s.Pods[0].PeerURL, s.Pods[3].PeerURL, 1)
	must.Succeed(t, s.Pods[3].Launch("--name=p0", "--force-new-cluster", list))
	s.Write(3, "copy")
	s.Start(0, 1, 2)
	s.Said(3, statefulset.Yields)
	s.Has("production")
}

func TestAForceRescuesTheDataOfARemovedMember(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Put("rescued")
	s.Stop(2)
	s.Scale(2)
	s.Put("later")
	s.StartAlone(2, "--force-new-cluster")
	if value := s.Read(2)["k"]; value != "rescued" {
		t.Fatalf("p2 has %q", value)
	}
}

func TestOfTwoForcedMembersOneWaitsAlsoWhileTheOtherRestarts(t *testing.T) {
	s := statefulset.StartNew(t, 3)
	s.Put("kept")
	s.Stop(0, 1, 2)
	s.Flags = []string{"--force-new-cluster"}
	s.Start(0)
	s.Write(0, "forced")
	s.Start(1)
	s.Said(1, statefulset.Yields)
	s.Stop(0)
	s.Wait("does not answer now|data loaded", 1)
}

func TestMembersThatAreForcedTogetherDoNotBothServe(t *testing.T) {
	s := statefulset.StartNew(t, 5)
	s.Put("kept")
	s.Has("kept")
	s.Stop(s.All()...)
	s.Flags = []string{"--force-new-cluster"}
	s.Start(0, 1)
	must.Happen(t, "one member yields", func() bool {
		return strings.Contains(s.Pods[0].Log()+s.Pods[1].Log(), "member does not serve")
	})
}

func TestAMemberThatIsForcedAtANewAddressGetsNewMembers(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Write(0, "kept")
	s.Stop(0, 1, 2)
	s.Run("mv", "p0.datum", "p3.datum")
	list := "--initial-cluster=p0=" + s.Pods[3].PeerURL
	must.Succeed(t, s.Pods[3].Launch("--name=p0", "--force-new-cluster", list))
	s.Await(3, "/readyz")
	// That address was only for the force.
	s.Stop(3)
	s.Run("mv", "p3.datum", "p5.datum")
	list = "--initial-cluster=p0=" + s.Pods[5].PeerURL
	must.Succeed(t, s.Pods[5].Launch("--name=p0", list))
	must.Succeed(t, s.Pods[4].Launch(list+",p4="+s.Pods[4].PeerURL))
	if value := s.Read(4)["k"]; value != "kept" {
		t.Fatalf("p4 has %q", value)
	}
}
