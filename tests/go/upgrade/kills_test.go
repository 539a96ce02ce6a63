// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"testing"

	"datum.dev/tests/must"
)

// Each leader is the only member of its build, so the other build must replace it.
func TestKillsOfOldAndNewLeadersAreLinearizable(t *testing.T) {
	m := start(t, 1)
	r := startRolling(m)
	leadAndDie := func(number int) {
		r.leadUnderLoad(m.Member(number))
		must.Succeed(m, m.Member(number).Kill9())
		m.put(m.Member(1), "after", "the kill")
		must.Succeed(m, m.Member(number).Restart())
	}
	leadAndDie(0)
	m.replace(m.Member(1), m.old)
	leadAndDie(2)
	r.finish()
}
