// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
)

func tryCtl(t *testing.T, cluster *launcher.Cluster, arguments ...string) (string, error) {
	flags := []string{"--endpoints=" + cluster.Endpoints()[0], "--dial-timeout=30s", "--command-timeout=30s"}
	output, err := exec.Command(variable(t, "DATUMCTL"), append(flags, arguments...)...).CombinedOutput()
	return string(output), err
}

func ctl(t *testing.T, cluster *launcher.Cluster, arguments ...string) string {
	t.Helper()
	output, err := tryCtl(t, cluster, arguments...)
	if err != nil {
		t.Fatalf("%q: %s", arguments, output)
	}
	return output
}

func TestBothToolsRestoreHistoryAndLimitsAlsoWithABump(t *testing.T) {
	server := variable(t, launcher.ServerVariable)
	saved := start(t, launcher.Options{Members: 1, Binary: server})
	ctl(t, saved, "retention", "set", "k/", "--versions=9")
	ctl(t, saved, "limit", "set", "all", "--bytes=1000")
	for i, key := range []string{"k/1", "k/1", "k/2", "without-rule"} {
		ctl(t, saved, "put", key, fmt.Sprint(i))
	}
	ctl(t, saved, "del", "k/2")
	ctl(t, saved, "compaction", "6")
	answers := func(cluster *launcher.Cluster) string {
		var changes []string
		for _, key := range []string{"k/1", "k/2", "without-rule"} {
			_, list, _ := strings.Cut(ctl(t, cluster, "history", key, "--values", "-w", "json"), "[")
			list, _, _ = strings.Cut(list, "]")
			changes = append(changes, list)
		}
		return fmt.Sprintln(changes) + ctl(t, cluster, "limit", "list")
	}
	file, want := save(t, saved, "datum.db"), answers(saved)
	if strings.Count(want, "written_at_ms") != 5 {
		t.Fatalf("the history is %s", want)
	}
	for _, tool := range []string{variable(t, "DATUMCTL"), etcdutl(t)} {
		for _, flags := range [][]string{nil, {"--bump-revision=1000000000", "--mark-compacted"}} {
			restored := start(t, launcher.Options{Members: 1, Binary: server,
				Prepare: restoredBy(tool, file, flags...)})
			if got := answers(restored); got != want {
				t.Errorf("%s %v restores\n%s\nand not\n%s", tool, flags, got, want)
			}
		}
	}
}

// etcd carries the buckets of retained history along, but does not add its own changes to them.
func TestEtcdRunsOnABackupWithRetainedHistory(t *testing.T) {
	datumctl, server := variable(t, "DATUMCTL"), variable(t, launcher.ServerVariable)
	ours := start(t, launcher.Options{Members: 1, Binary: server})
	ctl(t, ours, "retention", "set", "k/", "--versions=9")
	compacted := fill(t, connect(t, ours), "k/", 300)
	ctl(t, ours, "put", "k/deleted-by-etcd", "v")
	theirs := start(t, launcher.Options{Members: 1, Binary: etcd(t),
		Prepare: restoredBy(etcdutl(t), save(t, ours, "datum.db"))})
	same(t, connect(t, ours), connect(t, theirs), compacted, revisionOf(t, connect(t, ours)))

	ctl(t, theirs, "del", "k/deleted-by-etcd")
	deleted := fmt.Sprint(revisionOf(t, connect(t, theirs)))
	ctl(t, theirs, "put", "other", "v")
	ctl(t, theirs, "compaction", "--physical", fmt.Sprint(revisionOf(t, connect(t, theirs))))
	back := start(t, launcher.Options{Members: 1, Binary: server,
		Prepare: restoredBy(datumctl, save(t, theirs, "etcd.db"))})
	if rules := ctl(t, back, "retention", "list"); !strings.Contains(rules, `"k/", 9`) {
		t.Errorf("the rules are %s", rules)
	}
	if output, err := tryCtl(t, back, "get", "k/deleted-by-etcd", "--at="+deleted); err == nil {
		t.Errorf("outdated history is served: %s", output)
	}
}

func TestSecretsAndTheirPolicySurviveATripThroughEtcd(t *testing.T) {
	server, keys := variable(t, launcher.ServerVariable), rig.Identities(t, "own", "spare")
	ours := start(t, launcher.Options{Members: 1, Binary: server})
	ctl(t, ours, "policy", "set", "secrets/", "--recipients-file="+keys+"all.pub")
	ctl(t, ours, "put", "secrets/db", "--", rig.Aged(t, rig.Marker, keys+"all", "-a"))
	theirs := start(t, launcher.Options{Members: 1, Binary: etcd(t),
		Prepare: restoredBy(etcdutl(t), save(t, ours, "datum.db"))})
	ctl(t, theirs, "put", "other", "v")
	back := start(t, launcher.Options{Members: 1, Binary: server,
		Prepare: restoredBy(variable(t, "DATUMCTL"), save(t, theirs, "etcd.db"))})
	if plain := ctl(t, back, "unseal", "secrets/db", "--identity-file="+keys+"own"); plain != rig.Marker {
		t.Errorf("the secret is %q", plain)
	}
	if output, _ := tryCtl(t, back, "put", "secrets/db", "plain"); !strings.Contains(output, "is not sealed") {
		t.Errorf("plain text gets: %s", output)
	}
}
