// SPDX-License-Identifier: Apache-2.0

package drill

import (
	"slices"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const usesStandby = "this standby is used"

func (p programs) runLaggingStandby(t *testing.T) {
	s := startSites(t)
	revision := s.put("v", "seen")
	apps := p.start(t, s.endpoints(), "app", launcher.Password)
	apps.have("stale=false v=seen")
	apps.haveCached(revision)

	// The applications miss a write, which only the archive has afterwards.
	apps.each((*launcher.Member).Pause)
	must.Succeed(t, s.primary.Restart())
	revision = s.put("v", "missed")
	must.Succeed(t, s.primary.Kill9())
	apps.each((*launcher.Member).Resume)
	apps.say(usesStandby)
	withoutCache := p.start(t, s.endpoints(), "app", launcher.Password)
	withoutCache.have("stale=true v=old")
	apps.neverSaidAfter("v=seen", "v=old")
	apps.restart()
	apps.have("stale=true v=seen")

	s.copyArchive()
	withoutCache.have("stale=true v=missed")
	apps.have("stale=true v=missed")
	apps.haveCached(revision)

	must.Succeed(t, s.primary.Restart())
	s.put("v", "back")
	withoutCache.have("stale=false v=back")
	apps.have("stale=false v=back")
	apps.neverSaidAfter("v=seen", "v=old")
}

func (p programs) runLostWrites(t *testing.T) {
	s := startSites(t)
	s.put("added", "lost")
	s.put("v", "lost")
	apps := p.start(t, s.endpoints(), "app", launcher.Password)
	apps.have("stale=false added=lost v=lost")
	// A lost site does not refuse connections. It is silent.
	must.Succeed(t, s.primary.Pause())
	apps.say(usesStandby)
	apps.have("stale=true added=lost v=lost")
	ctl(t, "standby", "promote", "--endpoints="+s.standby, asRoot)
	apps.have("stale=false v=old")
}

func (p programs) runFence(t *testing.T) {
	s := startSites(t)
	s.put("v", "new")
	apps := p.start(t, s.endpoints(), "app", launcher.Password)
	apps.have("stale=false v=new")
	s.onPrimary("archive", "hand-over", "--yes")
	apps.say("this cluster is fenced")
	apps.have("stale=true v=new")
	// The fenced cluster would serve serializable reads too.
	late := p.start(t, s.endpoints(), "app", launcher.Password)
	late.have("stale=true v=old")
	s.onPrimary("archive", "claim")
	apps.have("stale=false v=new")
	late.have("stale=false v=new")
}

func (p programs) runOutdatedPassword(t *testing.T) {
	s := startSites(t)
	// The first call of a JVM is slow on a busy machine. After a timeout, only the refusal would count.
	p = programs{"go": p["go"], "java": slices.Insert(slices.Clone(p["java"]), 1, "-Dtimeout=60")}
	s.onPrimary("user", "delete", "app")
	s.onPrimary("user", "add", "app:changed")
	s.onPrimary("user", "grant-role", "app", "app")
	// The libraries begin at a random endpoint, which should be the standby here.
	mostlyStandby := append(slices.Repeat([]string{s.standby}, 4), s.primary.Endpoint())
	p.start(t, mostlyStandby, "app", "changed").have("stale=false v=old")
	p.start(t, s.endpoints(), "app", launcher.Password).say("cannot load")
}
