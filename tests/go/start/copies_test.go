// SPDX-License-Identifier: Apache-2.0

package start

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

func TestAForcedCopyLeavesItsOriginalAndItsBackupsAlone(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			s := statefulset.StartNew(t, size, statefulset.Auto, statefulset.Backups, "--backup-interval=1s", "--backup-keep=1")
			s.Put("copied")
			s.Stop(0)
			s.Run("cp", "-a", "p0.datum", "p3.datum")
			s.Start(0)
			must.Succeed(t, s.Pods[3].Launch("--name=p0", "--force-new-cluster", "--initial-cluster=p0="+s.Pods[3].PeerURL))
			s.BackedUp(3)
			s.Put("later")
			s.BackedUp(0)
			s.Lose(s.All()...)
			// With more revisions, only the other members show that this is another history.
			for range size - 1 {
				s.Write(3, "staging")
			}
			s.BackedUp(3)
			s.BackedUp(3)
			s.Stop(3)
			s.Order("a", "backups")
			s.Start(s.All()...)
			if size > 1 {
				s.Said(0, "backups are of different clusters")
				return
			}
			s.Ended(0, "has revision 3. Name the file")
		})
	}
}

func TestAMemberTakesNoWritesThatItsNextStartWouldMiss(t *testing.T) {
	s := statefulset.StartNew(t, 1)
	s.Put("second")
	must.Succeed(t, s.Pods[0].Pause())
	s.Run("mv", "p0.datum", "moved")
	s.Run("cp", "-a", "moved", "p0.datum")
	must.Succeed(t, s.Pods[0].Resume())
	s.Ended(0, "was moved or replaced while this member ran")
	s.Start(0)
	s.Has("second")
	s.Put("third")
	s.Run("rm", s.Files("p0.datum/log/*.log")...)
	must.Happen(t, "no readiness", func() bool { return !s.Passes(0, "/readyz") })
	if s.TakesWrites(0) {
		t.Error("a write without a log")
	}
	must.Happen(t, "a table with the last write", func() bool {
		return slices.ContainsFunc(s.Files("p0.datum/state-*/*.sst"), func(path string) bool {
			table, err := os.ReadFile(path)
			return err == nil && strings.Contains(string(table), "third")
		})
	})
	s.Ctl("snapshot", "save", "rescued.db")
	s.Restore("a", s.Home+"/rescued.db")
	s.Has("third")
}

func TestNewerBackupsWithOlderDataAreNotRestored(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto, statefulset.Backups, "--backup-interval=1s")
	snapshot(s, false)
	s.BackedUp(2)
	s.Kill(2)
	goBack(s)
	s.Run("rm", s.Files("backups/p[01]-*")...)
	s.Start(0, 1)
	s.BackedUp(0)
	s.Lose(0, 1, 2)
	s.Order("a", "backups")
	s.Start(0, 1, 2)
	s.Has("later")
}

func TestCopiesOfAllDisksAreRestoredBesideTheirOriginals(t *testing.T) {
	s := statefulset.StartNew(t, 2, statefulset.Auto)
	s.Put("copied")
	s.Stop(0, 1)
	s.Run("cp", "-a", "p0.datum", "p2.datum")
	s.Run("cp", "-a", "p1.datum", "p3.datum")
	s.Start(0, 1)
	s.Put("original")
	s.Order("a", "members", "--initial-cluster=p0="+s.Pods[2].PeerURL+",p1="+s.Pods[3].PeerURL)
	for i := range 2 {
		must.Succeed(t, s.Pods[2+i].Launch(append(s.Flags, "--name="+s.Pods[i].Name)...))
	}
	s.Write(3, "staging")
	s.Has("original")
}

func TestFoldersOfTwoDirectoriesDoNotOpenTogether(t *testing.T) {
	s := statefulset.StartNew(t, 1, statefulset.Auto)
	s.Put("second")
	s.Restore("a", "members")
	s.Stop(0)
	for _, folder := range []string{"log", "state-1"} {
		s.Run("mv", "p0.datum/"+folder, "own")
		s.Run("cp", "-a", "p0.datum/set-aside-before-a/"+folder, "p0.datum")
		s.Start(0)
		s.Ended(0, folder+"/ and meta/ come from different data directories")
		s.Run("rm", "-r", "p0.datum/"+folder)
		s.Run("mv", "own", "p0.datum/"+folder)
	}
	s.Run("mv", "p0.datum/log", "own")
	s.Start(0)
	s.Ended(0, "the log is damaged")
	s.Run("sh", "-c", "rm -rf p0.datum/log && mv own p0.datum/log")
	s.Start(0)
	s.Whole()
}

func TestALogFromAnEarlierClusterWithTheSameFlagsIsRefused(t *testing.T) {
	s := statefulset.StartNew(t, 3)
	s.Stop(s.All()...)
	s.Run("mv", "p0.datum/log", "earlier")
	s.Lose(s.All()...)
	s.Start(s.All()...)
	s.Whole()
	s.Stop(1, 0, 2)
	s.Run("sh", "-c", "cp earlier/*.log p1.datum/log")
	s.Start(1)
	s.Ended(1, "1.log and meta/ come from different data directories")
	s.Run("sh", "-c", "mv p1.datum/meta* .")
	s.Start(1)
	s.Ended(1, "1.log and .* come from different data directories")
	s.Run("sh", "-c", "mv meta* p1.datum")
	trust := func() {
		s.Run("touch", regexp.MustCompile(`p1.datum/trust-\w+`).FindString(s.Pods[1].LogOfThisProcess()))
	}
	// This consent does not cover the next files.
	trust()
	s.Run("rm", "-r", "p1.datum/log")
	s.Run("mv", "earlier", "p1.datum/log")
	s.Start(1)
	s.Ended(1, "come from different data directories")
	trust()
	s.Start(1)
	s.Said(1, "data loaded")
}

func TestBlankClustersYieldIfAllStartTogether(t *testing.T) {
	s := statefulset.New(t, 5, statefulset.Auto)
	for _, i := range s.All() {
		s.StartAlone(i)
	}
	for _, i := range s.All() {
		s.Await(i, "/readyz")
	}
	s.Write(2, "kept")
	s.Kill(2)
	s.Restart(s.All()...)
	for _, i := range []int{0, 1, 3, 4} {
		s.Said(i, "member does not serve")
	}
	s.Await(2, "/readyz")
}
