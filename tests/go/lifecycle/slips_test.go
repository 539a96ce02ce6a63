// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const yields = "member does not serve.*datumctl inspect"

func (s *set) takesWrites(i int) bool {
	client, err := launcher.Connect(s.pods[i].Endpoint())
	if err != nil {
		return false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Second)
	defer cancel()
	if _, err = client.Put(ctx, "probe", ""); err != nil {
		_, err = client.RoleAdd(ctx, "probe")
	}
	return err == nil
}

func (s *set) numberOf(i int) uint64 {
	return must.Return[uint64](s.t)(strconv.ParseUint(s.idOf(i), 16, 64))
}

func (s *set) idOf(i int) string {
	return regexp.MustCompile(`(\w+), started, ` + s.pods[i].Name).FindStringSubmatch(s.ctl("member", "list"))[1]
}

// grow adds two members to a cluster of one, whose flags stay.
func (s *set) grow() {
	s.t.Helper()
	s.size, s.flags = 3, nil
	s.start(1, 2)
	s.whole()
}

func (s *set) startAlone(i int, flags ...string) {
	s.t.Helper()
	pod := s.pods[i]
	must.Succeed(s.t, pod.Launch(append(flags, "--initial-cluster="+pod.Name+"="+pod.PeerURL)...))
}

// restoreOnlyTheFirst ends p0 after its restore, and the others before they have joined it.
func (s *set) restoreOnlyTheFirst(from string) {
	s.t.Helper()
	s.stop(0, 1, 2)
	taken := must.Return[net.Listener](s.t)(net.Listen("tcp", strings.TrimPrefix(s.pods[0].ClientURL, "http://")))
	defer taken.Close()
	s.order("a", from)
	s.start(0, 1, 2)
	s.said(0, "cluster restored")
	must.Succeed(s.t, s.pods[0].WaitEnd(must.Patience))
	s.caused = s.pods[0].Crashes()
	s.stop(1, 2)
}

func TestATrialRestoreOnOneHostEvictsNobody(t *testing.T) {
	s := startSet(t, 3, auto)
	s.ctl("snapshot", "save", "old.db")
	s.put("newer")
	s.stop(2)
	s.startAlone(2, "--data-dir=trial", "--restore-id=look", "--restore-from=old.db")
	s.said(2, "was not told to restore|"+yields+"|ready to serve")
	s.wait("", 2)
	s.restart(2)
	s.whole()
	s.has("newer")
}

func TestMembersThatHaveConsentedTakeNoWriteThatTheRestoreWouldDrop(t *testing.T) {
	s := startSet(t, 3, auto)
	s.write(0, "saved")
	s.ctl("snapshot", "save", "old.db")
	s.restoreOnlyTheFirst("old.db")
	s.flags = nil
	s.start(1, 2)
	s.wait("waiting to|ready to serve", 1, 2)
	s.start(0)
	s.whole()
	s.has("saved")
}

func TestARestoredMemberTakesNoWritesAloneAfterARestart(t *testing.T) {
	s := startSet(t, 3, auto)
	s.restoreOnlyTheFirst("member:p0")
	for range 2 {
		s.restart(0)
		s.read(0)
		if s.takesWrites(0) || s.passes(0, "/readyz") {
			t.Fatal("the only copy takes writes")
		}
	}
	s.start(1, 2)
	s.whole()
	s.put("with a majority")
}

func TestARestoreThatHasFilledTheDiskCanBeCancelled(t *testing.T) {
	must.BeRoot(t, "it mounts a small disk")
	s := newSet(t, 3, auto)
	s.run("mkdir", "p0.datum")
	s.run("mount", "-t", "tmpfs", "-o", "size=400m", "small", "p0.datum")
	t.Cleanup(func() {
		defer s.run("umount", "--lazy", "p0.datum")
		// A member ends by itself if its disk is taken away.
		s.stop(0)
	})
	s.start(0, 1, 2)
	s.whole()
	s.put("kept")
	s.stop(0, 1, 2)
	// A kill in the middle of a restore leaves this.
	s.run("sh", "-c", "mkdir p0.datum/restoring; cd p0.datum/restoring; touch swap; ! head -c 400M /dev/zero >source.db")
	s.start(0, 1, 2)
	s.whole()

	s.stop(0, 1, 2)
	s.run("fallocate", "--length=180M", "p0.datum/ballast")
	s.order("a", "member:p1")
	s.start(0, 1, 2)
	s.wait("MiB of free space on p0", 0, 1, 2)
	s.flags = nil
	s.restart(0, 1, 2)
	s.whole()
	s.has("kept")
}

func TestOldRestoreFlagsDoNotUndoTheRunbook(t *testing.T) {
	s := startSet(t, 3, auto)
	s.ctl("snapshot", "save", "spring.db")
	s.write(0, "before")
	s.ctl("snapshot", "save", "before.db")
	s.restore("spring", "spring.db")
	s.write(0, "after")
	s.ctl("snapshot", "save", "after.db")
	// Only the first file knows the name of the restore.
	for _, name := range []string{"after", "before"} {
		s.restoreByHand(name + ".db")
		s.start(0, 1, 2)
		s.whole()
		s.restart(0, 1, 2)
		s.has(name)
	}
}

func TestASeedDoesNotRunAgainAfterBackupsOrAnArchiveWereAdded(t *testing.T) {
	t.Parallel()
	for name, flag := range map[string]string{"backups": backups, "archive": "--archive-url=file://" + t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			s := startSet(t, 3, auto)
			s.ctl("snapshot", "save", "seed.db")
			s.restore("seed", "seed.db")
			s.order("seed", "seed.db", flag)
			s.restart(0, 1, 2)
			s.whole()
			must.Happen(t, "a backup", func() bool {
				return strings.Contains(s.pods[0].Log()+s.pods[1].Log()+s.pods[2].Log(), "backup written")
			})
			s.put("newer")
			s.lose(0, 1, 2)
			s.start(0, 1, 2)
			s.wait("waiting to restore", 0, 1, 2)
		})
	}
}

func TestARestoreJumpsAboveTheRevisionsOfARestoreByHand(t *testing.T) {
	s := startSet(t, 3, auto)
	s.ctl("snapshot", "save", "saved.db")
	s.restoreByHand("saved.db", "--bump-revision=5000000000", "--mark-compacted")
	s.start(0, 1, 2)
	s.whole()
	used := s.put("by hand")
	s.restore("a", "saved.db")
	if revision := s.put("by flags"); revision <= used {
		t.Fatalf("revision %d follows %d", revision, used)
	}
}

func TestAForgottenForceFlagSplitsNoCluster(t *testing.T) {
	s := newSet(t, 1, auto)
	s.startAlone(0, "--force-new-cluster")
	s.whole()
	s.grow()
	// The flag has stayed on p0, and comes to p1 with a copied configuration.
	s.flags = []string{"--force-new-cluster"}
	for i := range 2 {
		s.restart(i)
		s.whole()
	}
	s.put("one cluster")
	s.has("one cluster")
}

func TestTheFirstMemberOfAGrownClusterJoinsAfterItLosesItsDisk(t *testing.T) {
	s := startSet(t, 1, auto)
	s.grow()
	s.put("kept")
	s.lose(0)
	s.startAlone(0)
	s.has("kept")
}

func TestADiskFromBeforeTheGrowthDoesNotServe(t *testing.T) {
	s := startSet(t, 1, auto)
	s.stop(0)
	s.run("cp", "-a", "p0.datum", "snapshot")
	s.start(0)
	s.grow()
	s.put("kept")
	s.lose(0)
	s.run("mv", "-T", "snapshot", "p0.datum")
	s.start(0)
	s.wait("older copy|data loaded", 0)
}

func TestAnOldDiskWithAHigherTermIsNotRestoredUnasked(t *testing.T) {
	s := startSet(t, 1, auto)
	s.stop(0)
	s.run("cp", "-a", "p0.datum", "snapshot")
	s.start(0)
	s.grow()
	s.put("kept")
	s.stop(2, 1, 0)
	s.lose(0)
	s.run("mv", "-T", "snapshot", "p0.datum")
	for s.inspect("p0.datum")[0].Term <= max(s.inspect("p1.datum")[0].Term, s.inspect("p2.datum")[0].Term) {
		s.start(0)
		s.await(0, "/readyz")
		s.stop(0)
	}
	s.order("a", "members")
	s.start(0, 1, 2)
	s.wait("your choice|data loaded", 0, 1, 2)
}

func TestAMemberThatWasRestoredByHandTakesTheRestoreThatItAdvises(t *testing.T) {
	s := startSet(t, 3, auto)
	s.write(0, "saved")
	s.ctl("snapshot", "save", "saved.db")
	s.put("unwanted")
	s.lose(2)
	s.write(0, "unwanted")
	s.ctl("snapshot", "restore", "saved.db", "--name=p2", "--data-dir=p2.datum", s.list(),
		"--initial-advertise-peer-urls="+s.pods[2].PeerURL)
	s.start(2)
	s.said(2, yields)
	s.restore("a", "member:p2")
	s.has("saved")
}

func TestOldVolumesYieldToTheClusterThatServes(t *testing.T) {
	s := startSet(t, 3, auto)
	s.put("old")
	s.has("old")
	s.stop(0, 1, 2)
	s.lose(0)
	s.startAlone(0)
	s.write(0, "new")
	s.start(1, 2)
	s.wait(yields+"|data loaded", 1, 2)
	for i := range 2 {
		must.Happen(t, "the alert's metric", func() bool {
			return strings.Contains(s.run("curl", "-s", "--noproxy", "*", s.probes[i]+"/metrics"), "\ndatum_history_conflict 1\n")
		})
	}
	if copies := s.inspect("p1.datum"); len(copies) != 1 {
		t.Fatalf("%+v", copies)
	}
	s.stop(0)
	s.restart(1, 2)
	s.wait("does not answer now.*--restore-from=member:", 1, 2)
	s.restore("a", "member:p1")
	s.has("old")
}

func TestAnEmptyClusterYieldsToTheOneWithData(t *testing.T) {
	s := startSet(t, 3, auto)
	s.put("kept")
	s.stop(0, 1, 2)
	s.lose(0)
	s.startAlone(0)
	s.await(0, "/readyz")
	s.start(1, 2)
	s.said(0, yields)
	s.lose(0)
	s.start(0)
	s.has("kept")
}

func TestFoundVolumesAreNotDeletedByANewClusterWithEqualFlags(t *testing.T) {
	s := startSet(t, 3, auto)
	s.put("precious")
	s.has("precious")
	s.stop(0, 1, 2)
	s.run("sh", "-c", "mkdir away; mv p?.datum away")
	s.start(0, 1, 2)
	s.whole()
	s.put("new")
	s.scale(1)
	s.lose(1, 2)
	s.run("mv", "away/p1.datum", "away/p2.datum", ".")
	s.size = 3
	s.start(1, 2)
	s.wait(yields+"|data loaded", 1, 2)
	s.restore("a", "member:p2")
	s.has("precious")
}

func TestAForcedCopyWithTheListOfProductionYieldsToIt(t *testing.T) {
	s := startSet(t, 3, auto)
	s.put("production")
	s.has("production")
	s.stop(0, 1, 2)
	s.run("cp", "-a", "p0.datum", "p3.datum")
	list := strings.Replace(s.list(), s.pods[0].PeerURL, s.pods[3].PeerURL, 1)
	must.Succeed(t, s.pods[3].Launch("--name=p0", "--force-new-cluster", list))
	s.write(3, "copy")
	s.start(0, 1, 2)
	s.said(3, yields)
	s.has("production")
}

func TestAForceRescuesTheDataOfARemovedMember(t *testing.T) {
	s := startSet(t, 3, auto)
	s.put("rescued")
	s.stop(2)
	s.scale(2)
	s.put("later")
	s.startAlone(2, "--force-new-cluster")
	if value := s.read(2)["k"]; value != "rescued" {
		t.Fatalf("p2 has %q", value)
	}
}

func TestOfTwoForcedMembersOneWaitsAlsoWhileTheOtherRestarts(t *testing.T) {
	s := startSet(t, 3)
	s.put("kept")
	s.stop(0, 1, 2)
	s.flags = []string{"--force-new-cluster"}
	s.start(0)
	s.write(0, "forced")
	s.start(1)
	s.said(1, yields)
	s.stop(0)
	s.wait("does not answer now|data loaded", 1)
}

func TestMembersThatAreForcedTogetherDoNotBothServe(t *testing.T) {
	s := startSet(t, 5)
	s.put("kept")
	s.has("kept")
	s.stop(s.all()...)
	s.flags = []string{"--force-new-cluster"}
	s.start(0, 1)
	must.Happen(t, "one member yields", func() bool {
		return strings.Contains(s.pods[0].Log()+s.pods[1].Log(), "member does not serve")
	})
}

func TestAMemberThatIsForcedAtANewAddressGetsNewMembers(t *testing.T) {
	s := startSet(t, 3, auto)
	s.write(0, "kept")
	s.stop(0, 1, 2)
	s.run("mv", "p0.datum", "p3.datum")
	list := "--initial-cluster=p0=" + s.pods[3].PeerURL
	must.Succeed(t, s.pods[3].Launch("--name=p0", "--force-new-cluster", list))
	s.await(3, "/readyz")
	// That address was only for the force.
	s.stop(3)
	s.run("mv", "p3.datum", "p5.datum")
	list = "--initial-cluster=p0=" + s.pods[5].PeerURL
	must.Succeed(t, s.pods[5].Launch("--name=p0", list))
	must.Succeed(t, s.pods[4].Launch(list+",p4="+s.pods[4].PeerURL))
	if value := s.read(4)["k"]; value != "kept" {
		t.Fatalf("p4 has %q", value)
	}
}

func TestAMistypedPeerUrlCanBeCorrectedInAClusterOfTwo(t *testing.T) {
	s := startSet(t, 2)
	// One of them leads. The other one takes the calls.
	for i := range 2 {
		id := s.numberOf(i)
		update := func(url string) {
			s.call(1-i, "an update", func(ctx context.Context, client *clientv3.Client) error {
				_, err := client.MemberUpdate(ctx, id, []string{url})
				return err
			})
		}
		update([]string{s.pods[5].PeerURL, s.probes[1]}[i])
		s.put("mistyped")
		s.stop(0, 1)
		s.start(0, 1)
		update(s.pods[i].PeerURL)
		s.put("corrected")
	}
}

func TestAMemberThatHasMissedAMoveFindsTheNewAddress(t *testing.T) {
	s := startSet(t, 3)
	s.stop(2)
	s.write(0, "has a leader")
	s.ctl("member", "update", s.idOf(1), "--peer-urls="+s.pods[3].PeerURL)
	s.write(1, "moved")
	s.stop(0, 1)
	s.run("mv", "p1.datum", "p3.datum")
	must.Succeed(t, s.pods[3].Launch("--name=p1"))
	s.start(2)
	if value := s.read(2)["k"]; value != "moved" {
		t.Fatalf("p2 has %q", value)
	}
}
