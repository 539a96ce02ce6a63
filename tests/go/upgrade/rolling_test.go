// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

const (
	// Members compare their states every 1,024 entries.
	entriesPerLeader = 3 * 1024
	// Members also compare them after a few heartbeats without a write.
	idleTime = time.Second
)

type rolling struct {
	*load
	tenants *tenants
	format  int
}

func startRolling(m *mixed) *rolling {
	_, err := m.old.Run("root", m.Member(0), "limit", "set", "load", "--prefix", loadPrefix, "--keys",
		fmt.Sprint(loadKeysMax))
	must.Succeed(m, err)
	return &rolling{load: startLoad(m), tenants: &tenants{mixed: m}, format: m.oldFormat}
}

func TestUpgradeRollBackUpgradeAndRaise(t *testing.T) {
	m := start(t, 3)
	n1, n2, n3 := m.Member(0), m.Member(1), m.Member(2)
	r := startRolling(m)
	r.phase("the old release", n1)

	r.replaceBySnapshot(n1, m.new, n2, n3)
	r.phase("upgrade n1", n2, n1)
	r.replace(n2, m.new)
	r.phase("upgrade n2", n3, n2)
	r.replace(n3, m.new)
	r.phase("upgrade n3", n3)

	r.replaceBySnapshot(n3, m.old, n1, n2)
	r.phase("roll back n3", n3, n1)
	// The old build must also read what only the log of a new one has.
	must.Succeed(r, n1.Kill9())
	r.replace(n1, m.old)
	r.phase("roll back n1 after a kill", n2, n1)
	r.replace(n2, m.old)
	r.phase("roll back n2", n2)

	must.Succeed(r, n2.Kill9())
	r.replace(n2, m.new)
	r.phase("upgrade n2 after a kill", n2, n3)
	r.replace(n3, m.new)
	r.phase("upgrade n3 again", n3, n1)
	r.replace(n1, m.new)
	r.phase("upgrade n1 again", n1)

	must.Succeed(r, m.new.Raise("root", m.Members))
	r.format = m.newFormat
	r.phase("raise", n2)
	for _, member := range m.Members {
		r.replace(member, m.new)
	}
	r.phase("restart after the raise", n3)
	r.finish()
}

func (r *rolling) finish() {
	r.whileIdle(func() {
		r.checkStates()
		r.cancel()
	})
	r.stop()
	r.checkHistory()
}

// phase lets each of these members lead under load, and then checks the idle cluster.
func (r *rolling) phase(name string, leaders ...*launcher.Member) {
	began := time.Now()
	for _, leader := range leaders {
		r.leadUnderLoad(leader)
		r.tenants.add(leader)
		r.retain(leader)
		r.whileIdle(func() {
			r.tenants.check()
			r.checkStates()
			time.Sleep(idleTime)
		})
		must.Succeed(r, release.LoggedDamage(r.Members))
	}
	r.hasFormat(r.format)
	old := slices.DeleteFunc(slices.Clone(r.Members), func(member *launcher.Member) bool {
		return !r.isOld(member)
	})
	for _, member := range r.Members {
		if len(old) > 0 && !r.isOld(member) && r.oldFormat < r.newFormat {
			r.refusesToRaise(member, old...)
		}
	}
	r.Logf("%s: %d old members, format %d, %d entries so far, %.0f s", name, len(old), r.format,
		r.status(leaders[0]).RaftIndex, time.Since(began).Seconds())
}

// leadUnderLoad returns when the member has led for entriesPerLeader entries of one term.
func (r *rolling) leadUnderLoad(leader *launcher.Member) {
	r.lead(leader)
	first := r.status(leader)
	must.Eventually(r, "the load goes on", func(context.Context) error {
		now := r.status(leader)
		if now.RaftTerm != first.RaftTerm {
			r.lead(leader)
			first, now = r.status(leader), first
		}
		if now.RaftAppliedIndex < first.RaftAppliedIndex+entriesPerLeader {
			return must.NotYet("only from entry %d to %d", first.RaftAppliedIndex,
				now.RaftAppliedIndex)
		}
		return nil
	})
}

// replaceBySnapshot is replace for a member that is down until the others have released their logs.
func (r *rolling) replaceBySnapshot(member *launcher.Member, build release.Build,
	others ...*launcher.Member) {
	must.Succeed(r, member.Stop())
	r.releaseLog(others...)
	r.replace(member, build)
	must.Eventually(r, "a snapshot for "+member.Name, func(context.Context) error {
		if !strings.Contains(member.LogOfThisProcess(), "snapshot received index=") {
			return must.NotYet("%s has not logged that it received one", member.Name)
		}
		for _, other := range others {
			if strings.Contains(other.LogOfThisProcess(), "snapshot sent peer=") {
				r.Logf("%s (old: %v) has sent a snapshot to %s (old: %v)", other.Name,
					r.isOld(other), member.Name, r.isOld(member))
				return nil
			}
		}
		return must.NotYet("no member has logged that it sent one")
	})
}
