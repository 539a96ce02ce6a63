// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

func (s *set) ended(i int, why string) {
	s.t.Helper()
	s.said(i, why)
	must.Happen(s.t, "the end", func() bool { return !s.pods[i].Running() })
	s.caused = s.pods[i].Crashes()
}

func TestAForcedCopyLeavesItsOriginalAndItsBackupsAlone(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			s := startSet(t, size, auto, backups, "--backup-interval=1s", "--backup-keep=1")
			s.put("copied")
			s.stop(0)
			s.run("cp", "-a", "p0.datum", "p3.datum")
			s.start(0)
			must.Succeed(t, s.pods[3].Launch("--name=p0", "--force-new-cluster", "--initial-cluster=p0="+s.pods[3].PeerURL))
			s.backedUp(3)
			s.put("later")
			s.backedUp(0)
			s.lose(s.all()...)
			// With more revisions, only the other members show that this is another history.
			for range size - 1 {
				s.write(3, "staging")
			}
			s.backedUp(3)
			s.backedUp(3)
			s.stop(3)
			s.order("a", "backups")
			s.start(s.all()...)
			if size > 1 {
				s.said(0, "backups are of different clusters")
				return
			}
			s.ended(0, "has revision 3. Name the file")
		})
	}
}

func TestAMemberTakesNoWritesThatItsNextStartWouldMiss(t *testing.T) {
	s := startSet(t, 1)
	s.put("second")
	must.Succeed(t, s.pods[0].Pause())
	s.run("mv", "p0.datum", "moved")
	s.run("cp", "-a", "moved", "p0.datum")
	must.Succeed(t, s.pods[0].Resume())
	s.ended(0, "was moved or replaced while this member ran")
	s.start(0)
	s.has("second")
	s.put("third")
	s.run("rm", s.files("p0.datum/log/*.log")...)
	must.Happen(t, "no readiness", func() bool { return !s.passes(0, "/readyz") })
	if s.takesWrites(0) {
		t.Error("a write without a log")
	}
	must.Happen(t, "a table with the last write", func() bool {
		return slices.ContainsFunc(s.files("p0.datum/state-*/*.sst"), func(path string) bool {
			table, err := os.ReadFile(path)
			return err == nil && strings.Contains(string(table), "third")
		})
	})
	s.ctl("snapshot", "save", "rescued.db")
	s.restore("a", s.home+"/rescued.db")
	s.has("third")
}

func TestNewerBackupsWithOlderDataAreNotRestored(t *testing.T) {
	s := startSet(t, 3, auto, backups, "--backup-interval=1s")
	s.snapshot(false)
	s.backedUp(2)
	s.kill(2)
	s.goBack()
	s.run("rm", s.files("backups/p[01]-*")...)
	s.start(0, 1)
	s.backedUp(0)
	s.lose(0, 1, 2)
	s.order("a", "backups")
	s.start(0, 1, 2)
	s.has("later")
}

func TestTheFormerHostOfASingleMemberYieldsToTheListedOne(t *testing.T) {
	s := startSet(t, 1)
	id := s.idOf(0)
	s.stop(0)
	s.run("cp", "-a", "p0.datum", "p1.datum")
	must.Succeed(t, s.pods[1].Launch("--name=p0"))
	s.write(1, "moved")
	s.run(os.Getenv("DATUMCTL"), "--endpoints="+s.pods[1].Endpoint(), "member", "update", id, "--peer-urls="+s.pods[1].PeerURL)
	must.Succeed(t, s.pods[0].Launch("--initial-cluster=p0="+s.pods[1].PeerURL))
	s.said(0, "member does not serve.*older copy")
}

func TestAMemberAtAFormerUrlFoundsNoSecondCluster(t *testing.T) {
	s := startSet(t, 1, auto)
	s.grow()
	s.ctl("member", "update", s.idOf(0), "--peer-urls="+s.pods[5].PeerURL)
	s.put("kept")
	// With the flag, their lists would name the former URL.
	s.flags = []string{"--auto-members="}
	s.restart(0, 1, 2)
	s.has("kept")
	s.lose(0)
	s.startAlone(0)
	s.said(0, "waiting to join|member does not serve")
}

func TestCopiesOfAllDisksAreRestoredBesideTheirOriginals(t *testing.T) {
	s := startSet(t, 2, auto)
	s.put("copied")
	s.stop(0, 1)
	s.run("cp", "-a", "p0.datum", "p2.datum")
	s.run("cp", "-a", "p1.datum", "p3.datum")
	s.start(0, 1)
	s.put("original")
	s.order("a", "members", "--initial-cluster=p0="+s.pods[2].PeerURL+",p1="+s.pods[3].PeerURL)
	for i := range 2 {
		must.Succeed(t, s.pods[2+i].Launch(append(s.flags, "--name="+s.pods[i].Name)...))
	}
	s.write(3, "staging")
	s.has("original")
}

func TestFoldersOfTwoDirectoriesDoNotOpenTogether(t *testing.T) {
	s := startSet(t, 1, auto)
	s.put("second")
	s.restore("a", "members")
	s.stop(0)
	for _, folder := range []string{"log", "state-1"} {
		s.run("mv", "p0.datum/"+folder, "own")
		s.run("cp", "-a", "p0.datum/set-aside-before-a/"+folder, "p0.datum")
		s.start(0)
		s.ended(0, folder+"/ and meta/ come from different data directories")
		s.run("rm", "-r", "p0.datum/"+folder)
		s.run("mv", "own", "p0.datum/"+folder)
	}
	s.run("mv", "p0.datum/log", "own")
	s.start(0)
	s.ended(0, "the log is damaged")
	s.run("sh", "-c", "rm -rf p0.datum/log && mv own p0.datum/log")
	s.start(0)
	s.whole()
}

func TestMembersKnowEachOtherUnderOtherNamesOfTheirAddresses(t *testing.T) {
	s := newSet(t, 3, auto+",http://localhost:*")
	advertised := s.pods[0].PeerURL
	for _, pod := range s.pods {
		pod.PeerURL = strings.Replace(pod.PeerURL, "127.0.0.1", "localhost", 1)
	}
	s.start(s.all()...)
	s.whole()
	s.put("second")
	s.lose(0)
	must.Succeed(t, s.pods[0].Launch("--initial-cluster=p0="+advertised))
	s.whole()
	s.restore("a", "members")
}

func TestALogFromAnEarlierClusterWithTheSameFlagsIsRefused(t *testing.T) {
	s := startSet(t, 3)
	s.stop(s.all()...)
	s.run("mv", "p0.datum/log", "earlier")
	s.lose(s.all()...)
	s.start(s.all()...)
	s.whole()
	s.stop(1, 0, 2)
	s.run("sh", "-c", "cp earlier/*.log p1.datum/log")
	s.start(1)
	s.ended(1, "1.log and meta/ come from different data directories")
	s.run("sh", "-c", "mv p1.datum/meta* .")
	s.start(1)
	s.ended(1, "1.log and .* come from different data directories")
	s.run("sh", "-c", "mv meta* p1.datum")
	trust := func() {
		s.run("touch", regexp.MustCompile(`p1.datum/trust-\w+`).FindString(s.pods[1].LogOfThisProcess()))
	}
	// This consent does not cover the next files.
	trust()
	s.run("rm", "-r", "p1.datum/log")
	s.run("mv", "earlier", "p1.datum/log")
	s.start(1)
	s.ended(1, "come from different data directories")
	trust()
	s.start(1)
	s.said(1, "data loaded")
}

func TestBlankClustersYieldIfAllStartTogether(t *testing.T) {
	s := newSet(t, 5, auto)
	for _, i := range s.all() {
		s.startAlone(i)
	}
	for _, i := range s.all() {
		s.await(i, "/readyz")
	}
	s.write(2, "kept")
	s.kill(2)
	s.restart(s.all()...)
	for _, i := range []int{0, 1, 3, 4} {
		s.said(i, "member does not serve")
	}
	s.await(2, "/readyz")
}
