// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"strings"
	"testing"
	"time"

	"datum.dev/tests/must"
)

// stopTogether signals the members with this gap, and waits for their ends only afterwards.
func (s *set) stopTogether(gap time.Duration, pods ...int) {
	s.t.Helper()
	ends := make(chan error, len(pods))
	for _, i := range pods {
		go func() { ends <- s.pods[i].Stop() }()
		time.Sleep(gap)
	}
	for range pods {
		must.Succeed(s.t, <-ends)
	}
}

func (s *set) nobodyWasRemoved() {
	s.t.Helper()
	for _, i := range s.all() {
		if strings.Contains(s.pods[i].Log(), "member removed") {
			s.t.Fatalf("p%d has removed a member", i)
		}
	}
}

// Kubernetes stops p4 and p3 for good, and p2 for its restart, in any order.
func TestScalingDownWithoutTheHookKeepsTheQuorum(t *testing.T) {
	for name, stop := range map[string]func(*set){
		"at once":   func(s *set) { s.stopTogether(0, 4, 3, 2) },
		"downwards": func(s *set) { s.stop(4, 3, 2) },
		"upwards":   func(s *set) { s.stop(2, 3, 4) },
	} {
		t.Run(name, func(t *testing.T) {
			s := startSet(t, 5, auto)
			s.underWrites(func() {
				stop(s)
				s.size = 2
				s.put("while p2 is down")
				s.size = 3
				s.start(2)
				s.whole()
				if aside := s.files("p2.datum/set-aside-*"); len(aside) > 0 || strings.Contains(s.pods[2].Log(), "set-aside-") {
					t.Fatal("p2 had to join again")
				}
				s.size = 5
				s.start(3, 4)
				s.whole()
			})
		})
	}
}

func TestTheLastOfThreeNamesAWayOutThatLosesNothing(t *testing.T) {
	const advice = `no quorum absent="p[12], p[12]" action="start them again.*members=3`
	s := startSet(t, 3, auto)
	s.stop(0)
	s.put("p0 lacks this")
	s.stop(2, 1)
	s.size = 1
	s.start(0)
	s.said(0, advice)
	s.size = 3
	s.start(1, 2)
	s.whole()
	s.scale(1)
	s.has("p0 lacks this")
}

func TestRestartsAndAStopOfAllRemoveNobody(t *testing.T) {
	s := startSet(t, 5, auto)
	s.roll()
	s.whole()
	s.stopTogether(300*time.Millisecond, s.all()...)
	s.nobodyWasRemoved()
	s.start(2, 3, 4)
	s.put("any three are a quorum")
}

func TestAClusterThatWasStoppedOneByOneComesBackWhole(t *testing.T) {
	s := startSet(t, 5, auto)
	s.put("before")
	s.stop(s.all()...)
	s.nobodyWasRemoved()
	s.start(s.all()...)
	s.whole()
	s.stop(4, 3, 2, 1, 0)
	s.start(s.all()...)
	s.whole()
	s.has("before")
}

func TestTheRestartsForARestoreRemoveNobody(t *testing.T) {
	s := startSet(t, 5, auto)
	s.restore("a", "members")
	s.nobodyWasRemoved()
}
