// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"os/exec"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// tests/go/archive/drill has the cases for the libraries themselves.
func (p projects) runSpringOnAStandby(t *testing.T) {
	archive, home := "file://"+t.TempDir(), t.TempDir()
	r := rig.New(t, 1, "--archive-url="+archive)
	r.Write("/shop/application.yml", "shop: {greeting: first, orders: 1}", "/shop/shop.yml", "city: Bern")
	standby, peer, address := "http://"+freeAddress(t), "http://"+freeAddress(t), freeAddress(t)
	rig.Start(t, exec.Command(launcher.ServerBinary(), "--standby-of="+archive, "--data-dir="+home+"/standby",
		"--listen-client-urls="+standby, "--advertise-client-urls="+standby,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer)).Await("ready to serve")
	onStandby := (&rig.Rig{TB: t, Cluster: &launcher.Cluster{Members: []*launcher.Member{{ClientURL: standby}}}}).Ctl
	losePrimary := func() {
		newest := r.Ctl("get", "/shop/", "--prefix")
		must.Happen(t, "the standby catches up", func() bool {
			return onStandby("get", "/shop/", "--prefix", "--consistency=s") == newest
		})
		r.KillAll()
	}
	shows := func(offer, health string) {
		t.Helper()
		awaitPage(t, "http://"+address+"/actuator/health/datum", health)
		awaitPage(t, "http://"+address, offer)
	}
	flags := "--datum.cache-file=" + home + "/cache --datum.endpoints=" + r.Member(0).Endpoint() + "," + standby

	losePrimary()
	application := p.startSpring(r, "lib", address, flags)
	shows("first 1", "STALE")
	awaitCached(t, "city: Bern", home+"/cache")
	application.Kill()

	// Only the cache file shows that this file had content, although the standby's view is stale too.
	must.Succeed(t, r.RestartAll())
	r.Ctl("put", "/shop/shop.yml", "")
	r.Ctl("put", "/shop/application.yml", "shop: {greeting: second, orders: 2}")
	losePrimary()
	p.startSpring(r, "lib", address, flags)
	shows("first 1", "STALE")

	onStandby("standby", "promote")
	onStandby("put", "/shop/shop.yml", "city: Basel")
	shows("second 2", "UP")
}
