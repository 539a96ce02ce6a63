// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
)

// etcd carries the buckets of retained history along, but does not add its own changes to them.
func TestEtcdRunsOnABackupWithRetainedHistory(t *testing.T) {
	datumctl, server := variable(t, "DATUMCTL"), variable(t, launcher.ServerVariable)
	run := func(cluster *launcher.Cluster, arguments ...string) (string, error) {
		flags := []string{"--endpoints=" + cluster.Endpoints()[0], "--dial-timeout=30s", "--command-timeout=30s"}
		output, err := exec.Command(datumctl, append(flags, arguments...)...).CombinedOutput()
		return string(output), err
	}
	must := func(cluster *launcher.Cluster, arguments ...string) string {
		t.Helper()
		output, err := run(cluster, arguments...)
		if err != nil {
			t.Fatalf("%q: %s", arguments, output)
		}
		return output
	}
	ours := start(t, launcher.Options{Members: 1, Binary: server})
	must(ours, "retention", "set", "k/", "--versions=9")
	compacted := fill(t, connect(t, ours), "k/", 300)
	must(ours, "put", "k/deleted-by-etcd", "v")
	theirs := start(t, launcher.Options{Members: 1, Binary: etcd(t),
		Prepare: restoredBy(etcdutl(t), save(t, ours, "datum.db"))})
	same(t, connect(t, ours), connect(t, theirs), compacted, revisionOf(t, connect(t, ours)))

	must(theirs, "del", "k/deleted-by-etcd")
	deleted := fmt.Sprint(revisionOf(t, connect(t, theirs)))
	must(theirs, "put", "other", "v")
	must(theirs, "compaction", "--physical", fmt.Sprint(revisionOf(t, connect(t, theirs))))
	back := start(t, launcher.Options{Members: 1, Binary: server,
		Prepare: restoredBy(datumctl, save(t, theirs, "etcd.db"))})
	if rules := must(back, "retention", "list"); !strings.Contains(rules, `"k/", 9`) {
		t.Errorf("the rules are %s", rules)
	}
	if output, err := run(back, "get", "k/deleted-by-etcd", "--at="+deleted); err == nil {
		t.Errorf("outdated history is served: %s", output)
	}
}
