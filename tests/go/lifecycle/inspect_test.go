// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

type inspected struct {
	Path, History, Time string
	Ancestors           []string
	Revision, Term      int64
	Newest              bool
}

func (s *set) fingerprint() string {
	return s.run("sh", "-c", "find p2.datum | sort; find p2.datum -type f | sort | xargs -r cksum")
}

func (s *set) inspect(directories ...string) []inspected {
	s.t.Helper()
	var found struct{ Copies []inspected }
	must.Succeed(s.t, json.Unmarshal([]byte(s.ctl(append([]string{"inspect", "-w", "json"}, directories...)...)), &found))
	return found.Copies
}

func TestInspectNamesTheNewestCopyAndChangesNothing(t *testing.T) {
	s := startSet(t, 3, auto)
	s.restore("a", "members")
	s.stop(0)
	revision := s.put("last")
	must.Succeed(t, s.pods[2].Kill9())
	before := s.fingerprint()
	copies := s.inspect("p0.datum", "p2.datum")
	if len(copies) != 4 || s.fingerprint() != before {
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
	s := startSet(t, 3)
	s.ctl("snapshot", "save", "saved.db")
	histories := []string{""}
	for range 2 {
		s.restoreByHand("saved.db")
		s.start(0, 1, 2)
		s.whole()
		s.stop(0, 1, 2)
		copies := s.inspect("p0.datum", "p2.datum")
		if copies[0].History != copies[1].History || slices.Contains(histories, copies[0].History) {
			t.Fatalf("%+v after %q", copies, histories)
		}
		histories = append(histories, copies[0].History)
	}
}

func TestADryRunSaysWhatAStartWouldDoAndChangesNothing(t *testing.T) {
	s := startSet(t, 3, auto)
	s.stop(2)
	s.write(0, "has a leader")
	before, members := s.fingerprint(), s.ctl("member", "list")
	expect := func(words string, flags ...string) {
		t.Helper()
		said := s.run(os.Getenv("DATUM_SERVER"), append([]string{"--dry-run", "--name=p2", "--data-dir=p2.datum", auto,
			s.list(), "--initial-advertise-peer-urls=" + s.pods[2].PeerURL, "--initial-cluster-token=" + s.home}, flags...)...)
		if !strings.Contains(said, words) {
			t.Errorf("%q: want %q in: %s", flags, words, said)
		}
	}
	expect("would open")
	expect("a quorum of the cluster runs", "--force-new-cluster")
	expect("would check the source", "--restore-id=a", "--restore-from=members")
	expect("typo.db: No such file", "--restore-id=a", "--restore-from=typo.db")
	expect("would join", "--data-dir=none")
	expect("would found", "--data-dir=none", "--initial-cluster=p2="+s.pods[2].PeerURL)
	if s.ctl("member", "list") != members {
		t.Error("the members have changed")
	}
	s.stop(0, 1)
	expect("would force", "--force-new-cluster")
	if s.fingerprint() != before || len(s.files("none")) > 0 {
		t.Error("the files have changed")
	}
}

func TestInspectDoesNotPreferAnOldCopyThatWasOpened(t *testing.T) {
	s := startSet(t, 1)
	s.stop(0)
	s.run("cp", "-a", "p0.datum", "old")
	s.start(0)
	s.put("newer")
	s.flags = []string{"--data-dir=old"}
	for range 2 {
		s.restart(0)
		s.whole()
	}
	s.stop(0)
	if copies := s.inspect("p0.datum", "old"); !copies[0].Newest {
		t.Fatalf("%+v", copies)
	}
}
