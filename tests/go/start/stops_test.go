// SPDX-License-Identifier: Apache-2.0

package start

import (
	"strings"
	"testing"
	"time"

	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

// stopTogether signals the members with this gap, and waits for their ends only afterwards.
func stopTogether(s *statefulset.Set, gap time.Duration, pods ...int) {
	s.T.Helper()
	ends := make(chan error, len(pods))
	for _, i := range pods {
		go func() { ends <- s.Pods[i].Stop() }()
		time.Sleep(gap)
	}
	for range pods {
		must.Succeed(s.T, <-ends)
	}
}

func nobodyWasRemoved(s *statefulset.Set) {
	s.T.Helper()
	for _, i := range s.All() {
		if strings.Contains(s.Pods[i].Log(), "member removed") {
			s.T.Fatalf("p%d has removed a member", i)
		}
	}
}

// Kubernetes stops p4 and p3 for good, and p2 for its restart, in any order.
func TestScalingDownWithoutTheHookKeepsTheQuorum(t *testing.T) {
	for name, stop := range map[string]func(*statefulset.Set){
		"at once":   func(s *statefulset.Set) { stopTogether(s, 0, 4, 3, 2) },
		"downwards": func(s *statefulset.Set) { s.Stop(4, 3, 2) },
		"upwards":   func(s *statefulset.Set) { s.Stop(2, 3, 4) },
	} {
		t.Run(name, func(t *testing.T) {
			s := statefulset.StartNew(t, 5, statefulset.Auto)
			underWrites(s, func() {
				stop(s)
				s.Size = 2
				s.Put("while p2 is down")
				s.Size = 3
				s.Start(2)
				s.Whole()
				if aside := s.Files("p2.datum/set-aside-*"); len(aside) > 0 || strings.Contains(s.Pods[2].Log(), "set aside") {
					t.Fatal("p2 had to join again")
				}
				s.Size = 5
				s.Start(3, 4)
				s.Whole()
			})
		})
	}
}

func TestTheLastOfThreeNamesAWayOutThatLosesNothing(t *testing.T) {
	const advice = `no quorum absent="p[12], p[12]" action="start them again.*members=3`
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Stop(0)
	s.Put("p0 lacks this")
	s.Stop(2, 1)
	s.Size = 1
	s.Start(0)
	s.Said(0, advice)
	s.Size = 3
	s.Start(1, 2)
	s.Whole()
	s.Scale(1)
	s.Has("p0 lacks this")
}

func TestRestartsAndAStopOfAllRemoveNobody(t *testing.T) {
	s := statefulset.StartNew(t, 5, statefulset.Auto)
	s.Roll()
	s.Whole()
	stopTogether(s, 300*time.Millisecond, s.All()...)
	nobodyWasRemoved(s)
	s.Start(2, 3, 4)
	s.Put("any three are a quorum")
}

func TestAClusterThatWasStoppedOneByOneComesBackWhole(t *testing.T) {
	s := statefulset.StartNew(t, 5, statefulset.Auto)
	s.Put("before")
	s.Stop(s.All()...)
	nobodyWasRemoved(s)
	s.Start(s.All()...)
	s.Whole()
	s.Stop(4, 3, 2, 1, 0)
	s.Start(s.All()...)
	s.Whole()
	s.Has("before")
}

func TestTheRestartsForARestoreRemoveNobody(t *testing.T) {
	s := statefulset.StartNew(t, 5, statefulset.Auto)
	s.Restore("a", "members")
	nobodyWasRemoved(s)
}
