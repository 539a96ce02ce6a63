// SPDX-License-Identifier: Apache-2.0

package standby

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/must"
)

const bump, compacted = "--bump-revision=1000000000", "--mark-compacted"

func TestEachBumpLandsAboveAllTimelines(t *testing.T) {
	primary, current := startSites(t, 1)
	to := fmt.Sprint("--to=", primary.putArchived("old"))
	primary.lose()
	current.says("Promoted", "standby", "promote")
	seen := current.putArchived("promoted")
	replace := func(how string, prepare preparation) {
		current.lose()
		current = current.beside(prepare)
		current.says("takes writes", "archive", "claim", "--force")
		revision := current.putArchived(how)
		if revision <= seen {
			t.Errorf("%s: revision %d follows %d", how, revision, seen)
		}
		seen = max(seen, revision)
	}
	replace("a restore", primary.fromArchive(to, bump, compacted))
	replace("the same restore again", primary.fromArchive(to, bump, compacted))
	file := filepath.Join(t.TempDir(), "old.db")
	current.says("Snapshot saved", "archive", "restore", current.url(), to, "--output="+file)
	replace("a file", restoring("snapshot", "restore", file, bump, compacted))

	current.lose()
	current = current.beside(restoring("snapshot", "restore", file))
	current.says("takes writes", "archive", "claim", "--force")
	current.putArchived("without a bump")
	standby := current.newStandby()
	output, err := standby.try("standby", "promote", "--force")
	must.Succeed(t, err)
	if first := standby.put("promoted again") - 1; first <= seen || !strings.Contains(output, fmt.Sprint(first)) {
		t.Fatalf("revision %d follows %d: %s", first, seen, output)
	}
}

func TestAMemberThatIsRestoredLateJoinsAndTheStandbyFollows(t *testing.T) {
	primary, standby := startSites(t, 3)
	primary.putArchived("old")
	restore := primary.fromArchive(bump, compacted)
	for _, value := range []string{"first restore", "second restore"} {
		primary.lose()
		for _, member := range primary.Members[:2] {
			must.Succeed(t, restore(primary.Cluster, member))
			must.Succeed(t, member.Launch())
		}
		primary.awaits("Recoverable from: revision", "archive", "status")
		primary.says("OK", "put", "key", value)
		standby.awaitsValue(value)
		late := primary.Member(2)
		must.Succeed(t, restore(primary.Cluster, late))
		must.Succeed(t, late.Restart())
		client := must.Return[*clientv3.Client](t)(late.Connect())
		must.Return[any](t)(client.Put(t.Context(), "key", "late"))
		client.Close()
		standby.awaitsValue("late")
	}
}
