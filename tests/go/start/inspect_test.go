// SPDX-License-Identifier: Apache-2.0

package start

import (
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

func TestInspectNamesTheNewestCopyAndChangesNothing(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Restore("a", "members")
	s.Stop(0)
	revision := s.Put("last")
	must.Succeed(t, s.Pods[2].Kill9())
	before := s.Fingerprint()
	copies := s.Inspect("p0.datum", "p2.datum")
	if len(copies) != 4 || s.Fingerprint() != before {
		t.Fatalf("%+v, or the files have changed", copies)
	}
	for _, one := range copies {
		if one.Newest != (one.Path == "p2.datum") {
			t.Fatalf("%+v", copies)
		}
	}
	if newest := copies[2]; newest.Revision != revision || newest.Time == "" || !slices.Contains(newest.Ancestors, copies[3].History) {
		t.Fatalf("%+v, want revision %d", copies, revision)
	}
}

func TestEachRestoreOfOneFileIsAHistoryOfItsOwn(t *testing.T) {
	s := statefulset.StartNew(t, 3)
	s.Save("saved.db")
	histories := []string{""}
	for range 2 {
		s.RestoreByHand("saved.db")
		s.Start(0, 1, 2)
		s.Whole()
		s.Stop(0, 1, 2)
		copies := s.Inspect("p0.datum", "p2.datum")
		if copies[0].History != copies[1].History || slices.Contains(histories, copies[0].History) {
			t.Fatalf("%+v after %q", copies, histories)
		}
		histories = append(histories, copies[0].History)
	}
}

func TestADryRunSaysWhatAStartWouldDoAndChangesNothing(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Stop(2)
	s.Write(0, "has a leader")
	before, members := s.Fingerprint(), s.Ctl("member", "list")
	expect := func(words string, flags ...string) {
		t.Helper()
		said := s.Run(launcher.ServerBinary(), append([]string{"--dry-run", "--name=p2", "--data-dir=p2.datum", statefulset.Auto,
			s.List(), "--initial-advertise-peer-urls=" + s.Pods[2].PeerURL, "--initial-cluster-token=" + s.Home}, flags...)...)
		if !strings.Contains(said, words) {
			t.Errorf("%q: want %q in: %s", flags, words, said)
		}
	}
	expect("would open")
	expect("a quorum of the cluster runs", "--force-new-cluster")
	expect("would check the source", "--restore-id=a", "--restore-from=members")
	expect("typo.db: No such file", "--restore-id=a", "--restore-from=typo.db")
	expect("would join", "--data-dir=none")
	expect("would found", "--data-dir=none", "--initial-cluster=p2="+s.Pods[2].PeerURL)
	if s.Ctl("member", "list") != members {
		t.Error("the members have changed")
	}
	s.Stop(0, 1)
	expect("would force", "--force-new-cluster")
	if s.Fingerprint() != before || len(s.Files("none")) > 0 {
		t.Error("the files have changed")
	}
}

func TestInspectDoesNotPreferAnOldCopyThatWasOpened(t *testing.T) {
	s := statefulset.StartNew(t, 1)
	s.Stop(0)
	s.Run("cp", "-a", "p0.datum", "old")
	s.Start(0)
	s.Put("newer")
	s.Flags = []string{"--data-dir=old"}
	for range 2 {
		s.Restart(0)
		s.Whole()
	}
	s.Stop(0)
	if copies := s.Inspect("p0.datum", "old"); !copies[0].Newest {
		t.Fatalf("%+v", copies)
	}
}
