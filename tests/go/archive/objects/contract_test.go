// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/environment/s3"
	"datum.dev/tests/must"
)

func inBothStores(t *testing.T, test func(*store)) {
	t.Parallel()
	t.Run("folder", func(t *testing.T) { test(open(t, "file://"+t.TempDir()+"/new/", nil)) })
	t.Run("s3", func(t *testing.T) { test(open(t, server.URL(t.Name()), s3.User.Environment())) })
}

func TestAnObjectNeverChanges(t *testing.T) {
	inBothStores(t, func(s *store) {
		for _, size := range []int{0, 1, 1 << 20, 3<<20 + 1} {
			name, content := fmt.Sprint("a/b-c.", size), random(size)
			s.fails("NOT_FOUND", name, "read", name, all, s.scratch)
			s.ok("create", name, s.file(content))
			s.fails("ALREADY_EXISTS", name, "create", name, s.file(random(size+1)))
			for _, limit := range []uint64{0, 1, 1 << 20, 1 << 40, all} {
				s.reads(name, limit, content[:min(limit, uint64(size))])
			}
		}
		s.fails("UNAVAILABLE: the sink", "", "read", "a/b-c.1", all, "/dev/full")
		for _, name := range []string{"", "../a", "/a", "a//b", "a/", "a?b"} {
			s.fails("INVALID_ARGUMENT", "", "create", name, os.DevNull)
		}
	})
}

func TestOneOfSeveralWritersWins(t *testing.T) {
	inBothStores(t, func(s *store) {
		// All races run at once, because SeaweedFS lets each loser wait for a second.
		s.ok("create", "first", os.DevNull)
		var names []string
		for i := range 30 {
			names = append(names, fmt.Sprint("log/", i/3, "/", i))
		}
		winners := s.ok("race", strings.Join(names, "\t"))
		if len(winners) != len(names) {
			s.Fatalf("%d objects were created by %v", len(names), winners)
		}
		for i, name := range names {
			s.reads(name, all, []byte(winners[i]))
		}
	})
}

func TestListsAndDeletionsOfSeveralPages(t *testing.T) {
	inBothStores(t, func(s *store) {
		// Ten small folders, and one with more than a page.
		nameOf := func(i int) string { return fmt.Sprintf("log/%03d/%05d", min(i/10, 30), i) }
		s.lists("log/", "", 10)
		s.file([]byte("ab"))
		var names, listed []string
		for i := 200; i < 2400; i += 2 {
			names, listed = append(names, nameOf(i)), append(listed, nameOf(i)+":2")
		}
		for _, name := range append([]string{"backups/1", "log-2/1", "logs/1"}, names...) {
			s.ok("create", name, s.scratch)
		}
		for _, after := range []string{"", "a", "log/", "m", nameOf(0), nameOf(200), nameOf(201),
			nameOf(298), nameOf(299), nameOf(398), nameOf(2396), nameOf(2398), nameOf(9999),
			"log/025/00250 =&%~"} {
			first, _ := slices.BinarySearch(names, after+"\x00")
			for _, count := range []int{0, 1, 50, 5000} {
				s.lists("log/", after, count, listed[first:min(first+count, len(listed))]...)
			}
		}
		s.lists("log/030/", "", 1001, listed[50:1051]...)
		s.ok("delete", "log/missing", strings.Join(names[:1099], "\t"))
		s.lists("log/", "", 1, listed[1099])
		s.lists("log/", names[3], 1, listed[1099])
		s.lists("backups/", "", 10, "backups/1:2")
	})
}

func TestAnUploadAppearsWholeOrNotAtAll(t *testing.T) {
	inBothStores(t, func(s *store) {
		for _, size := range []int{0, 5, part, 2 * part, 2*part + 1} {
			folder, content := fmt.Sprint(size, "/"), random(size)
			s.begin(folder+"data", content)
			s.lists(folder, "", 10)
			s.ok("complete")
			s.lists(folder, "", 10, fmt.Sprint(folder, "data:", size))
			s.reads(folder+"data", all, content)
		}
	})
}

func (s *store) hasUnfinished(wanted int) {
	s.Helper()
	var got int
	if folder, isFolder := strings.CutPrefix(s.url, "file://"); isFolder {
		got = len(must.Return[[]os.DirEntry](s)(os.ReadDir(folder + "_unfinished")))
	} else {
		uploads := must.Return[string](s)(server.Do(s.Context(), "GET", "?uploads", ""))
		got = strings.Count(uploads, "<Key>"+s.Name())
	}
	if got != wanted {
		s.Errorf("%d uploads are unfinished, and not %d", got, wanted)
	}
}

func TestUnfinishedUploadsAreFreed(t *testing.T) {
	inBothStores(t, func(s *store) {
		s.ok("tidy", 0)
		s.begin("a/abandoned", random(part+1))
		s.ok("abandon")
		s.hasUnfinished(0)
		s.begin("a/idle", random(part+1))
		s.ok("tidy", 3600)
		s.hasUnfinished(1)
		s.ok("tidy", 0)
		s.hasUnfinished(0)
		s.fails("UNAVAILABLE", "", "complete")
		s.lists("a/", "", 10)
	})
}

func TestACancelledStoreRefusesCalls(t *testing.T) {
	inBothStores(t, func(s *store) {
		s.ok("cancel-soon")
		must.Happen(s, "a call fails", func() bool { return s.call("list", "a/", "", 1) != "OK" })
		s.fails("CANCELLED", "", "create", "a", os.DevNull)
	})
}
