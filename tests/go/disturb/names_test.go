// SPDX-License-Identifier: Apache-2.0

package disturb

import (
	"os"
	"os/exec"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestASilentNameServerDelaysNoRestart(t *testing.T) {
	must.BeRoot(t, "it replaces the name server")
	if os.Getenv("ISOLATED") == "" {
		inner := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		inner.Env = append(os.Environ(), "ISOLATED=1", "RES_OPTIONS=timeout:30 attempts:5")
		Isolate(inner)
		if output, err := inner.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
		return
	}
	must.Succeed(t, execute("ip", "link", "set", "lo", "up"))
	places := []launcher.Place{{Host: "127.0.0.1", PeerName: "a.test"},
		{Host: "127.0.0.1", PeerName: "b.test"}, {Host: "127.0.0.1", PeerName: "dead.test"}}
	names := must.Return[*NameServer](t)(ServeNames("127.0.0.53", t.TempDir(), places))
	cluster := launcher.ForTestWith(t, launcher.Options{Members: 3, Places: places})
	must.Succeed(t, cluster.Member(2).Kill9())
	names.Delay("dead.test", Never)
	// A lookup takes 150 s, which is longer than these two wait.
	must.Succeed(t, cluster.Member(0).Restart())
	must.Succeed(t, cluster.Member(0).Stop())
}
