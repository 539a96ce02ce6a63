// SPDX-License-Identifier: Apache-2.0

package users

import (
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
)

func TestHistoryShowsWhenAndByWhomEachVersionWasWritten(t *testing.T) {
	cluster := launcher.ForTest(t, 3, "--bcrypt-cost=4")
	begin := time.Now().Add(-time.Second)
	ctl(t, cluster, "put greeting 1")
	guard(t, cluster).addWriter("ann")
	ctl(t, cluster, login("root")+" put greeting 22")
	ctl(t, cluster, login("ann")+" put greeting 333")
	check := func() {
		t.Helper()
		lines := strings.Split(ctl(t, cluster, login("ann")+" history greeting --values"), "\n")
		want := []struct{ version, user, size, value string }{
			{"3", "ann", "3", `"333"`}, {"2", "root", "2", `"22"`}, {"1", "-", "1", `"1"`}}
		if len(lines) != len(want) {
			t.Fatalf("%q", lines)
		}
		latest := time.Now().Add(time.Second)
		for i, line := range lines {
			// Revision, version, time, user, lease, size and value.
			cells := strings.Split(line, ", ")
			if len(cells) != 7 || cells[1] != want[i].version || cells[3] != want[i].user ||
				cells[5] != want[i].size || cells[6] != want[i].value {
				t.Fatalf("%q, want %v", line, want[i])
			}
			written, err := time.Parse(time.RFC3339, cells[2])
			if err != nil || written.Before(begin) || written.After(latest) {
				t.Errorf("%q is not between %v and %v: %v", cells[2], begin, latest, err)
			}
			latest = written
		}
	}
	check()
	json := ctl(t, cluster, login("ann")+" -w json history greeting --limit=1")
	if !strings.Contains(json, `"written_by":"ann"`) {
		t.Errorf("%s", json)
	}
	if output, done := datumctl(t, cluster, login("ann"), "history", "A"); done ||
		!strings.Contains(output, "permission denied") {
		t.Errorf("the history of a key that ann may not read: %s", output)
	}
	for _, member := range cluster.Members {
		if err := member.Restart(); err != nil {
			t.Fatal(err)
		}
	}
	check()
}
