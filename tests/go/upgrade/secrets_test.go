// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

func TestRecipientsNeedTheNewFormatAndOlderReleasesRefuseTheirBackup(t *testing.T) {
	m, keys := start(t, 1), rig.Identities(t, "own", "spare")
	if m.oldFormat >= 8 {
		t.Skip("the old release knows recipients")
	}
	const formatOfPolicies = 6
	// With the approval, an old member would take the policy and drop its recipients.
	policy := []string{"policy", "set", "/secrets/", "--approvals=1", "--recipients-file=" + keys + "all.pub"}
	for _, member := range m.Members {
		why := "recipients need format 8"
		if m.isOld(member) && m.oldFormat < formatOfPolicies {
			why = "unknown service datum.policy.Policies"
		}
		if output, err := m.new.Run("root", member, policy...); err == nil || !strings.Contains(output+err.Error(), why) {
			t.Fatal(member.Name, output, err)
		}
	}
	m.replace(m.Member(0), m.new)
	must.Succeed(t, m.new.Raise("root", m.Members))
	must.Return[string](t)(m.new.Run("root", m.Member(0), policy...))
	if m.oldFormat == 1 {
		return // 0.1 drops all policies of a backup, as etcd does (docs/adr/0011-formats.md).
	}
	backup := t.TempDir() + "/backup.db"
	must.Return[string](t)(m.new.Run("root", m.Member(0), "snapshot", "save", backup))
	if output, err := m.old.Run("root", m.Member(0), "snapshot", "restore", backup, "--data-dir="+t.TempDir()+"/data"); err == nil || !strings.Contains(output+err.Error(), "has format 8") {
		t.Fatal("the old release does not refuse the backup:", output, err)
	}
}
