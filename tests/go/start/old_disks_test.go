// SPDX-License-Identifier: Apache-2.0

package start

import (
	"strings"
	"testing"

	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

func TestTheFirstMemberOfAGrownClusterJoinsAfterItLosesItsDisk(t *testing.T) {
	s := statefulset.StartNew(t, 1, statefulset.Auto)
	s.Grow()
	s.Put("kept")
	s.Lose(0)
	s.StartAlone(0)
	s.Has("kept")
}

func TestADiskFromBeforeTheGrowthDoesNotServe(t *testing.T) {
	s := statefulset.StartNew(t, 1, statefulset.Auto)
	s.Stop(0)
	s.Run("cp", "-a", "p0.datum", "snapshot")
	s.Start(0)
	s.Grow()
	s.Put("kept")
	s.Lose(0)
	s.Run("mv", "-T", "snapshot", "p0.datum")
	s.Start(0)
	s.Wait("older copy|data loaded", 0)
}

func TestOldVolumesYieldToTheClusterThatServes(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Put("old")
	s.Has("old")
	s.Stop(0, 1, 2)
	s.Lose(0)
	s.StartAlone(0)
	s.Write(0, "new")
	s.Start(1, 2)
	s.Wait(statefulset.Yields+"|data loaded", 1, 2)
	for i := range 2 {
		must.Happen(t, "the alert's metric", func() bool {
			return strings.Contains(s.Run("curl", "-s", "--noproxy", "*", s.Probes[i]+"/metrics"), "\ndatum_history_conflict 1\n")
		})
	}
	if copies := s.Inspect("p1.datum"); len(copies) != 1 {
		t.Fatalf("%+v", copies)
	}
	s.Stop(0)
	s.Restart(1, 2)
	s.Wait("does not answer now.*--restore-from=members", 1, 2)
	s.Restore("a", "member:p1")
	s.Has("old")
}

func TestAnEmptyClusterYieldsToTheOneWithData(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Put("kept")
	s.Stop(0, 1, 2)
	s.Lose(0)
	s.StartAlone(0)
	s.Await(0, "/readyz")
	s.Start(1, 2)
	s.Said(0, statefulset.Yields)
	s.Lose(0)
	s.Start(0)
	s.Has("kept")
}

func TestFoundVolumesAreNotDeletedByANewClusterWithEqualFlags(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Put("precious")
	s.Has("precious")
	s.Stop(0, 1, 2)
	s.Run("sh", "-c", "mkdir away; mv p?.datum away")
	s.Start(0, 1, 2)
	s.Whole()
	s.Put("new")
	s.Scale(1)
	s.Lose(1, 2)
	s.Run("mv", "away/p1.datum", "away/p2.datum", ".")
	s.Size = 3
	s.Start(1, 2)
	s.Wait(statefulset.Yields+"|data loaded", 1, 2)
	s.Restore("a", "member:p2")
	s.Has("precious")
}
