// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"fmt"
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
	s.run("rm", "-r", "p0.datum/log")
	if s.takesWrites(0) {
		t.Error("a write without a log")
	}
	s.ctl("snapshot", "save", "rescued.db")
}

func TestAMemberAtAFormerUrlFoundsNoSecondCluster(t *testing.T) {
	s := startSet(t, 1, auto)
	s.grow()
	s.ctl("member", "update", s.idOf(0), "--peer-urls="+s.pods[5].PeerURL)
	s.put("kept")
	s.lose(0)
	s.startAlone(0)
	s.said(0, "waiting to join|member does not serve|refus")
	if s.takesWrites(0) {
		s.has("kept")
	}
}
