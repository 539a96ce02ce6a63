// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"testing"
	"time"

	"datum.dev/tests/must"
)

// Going back must stay possible until an operator says otherwise.
func TestAClusterFoundedWithAnOldMemberKeepsTheOldFormat(t *testing.T) {
	m := start(t, 1)
	m.needsOlderFormat()
	old, n2, n3 := m.Member(0), m.Member(1), m.Member(2)
	m.lead(n2)
	time.Sleep(watchTime)
	m.hasFormat(m.oldFormat)
	m.refusesToRaise(n2, old)

	// A member that is down may be old.
	must.Succeed(m, old.Stop())
	m.refusesToRaise(n3, old)

	m.replace(old, m.new)
	for _, leader := range m.Members {
		m.lead(leader)
		m.put(leader, "key", leader.Name)
		time.Sleep(watchTime / 2)
		m.hasFormat(m.oldFormat)
	}

	m.replace(n3, m.old)
	m.equalHashes()
	m.replace(n3, m.new)
	if _, err := m.new.Run("app", n2, "cluster", "upgrade"); err == nil {
		t.Fatal("a user who is not root has raised the format")
	}
	m.hasFormat(m.oldFormat)
	must.Succeed(m, m.new.Raise("root", m.Members))
}
