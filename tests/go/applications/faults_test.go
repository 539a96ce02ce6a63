// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

func TestLibrariesFollowWholeRevisionsThroughFaults(t *testing.T) {
	t.Parallel()
	r := rig.NewGuarded(t, launcher.Options{Members: 3, TLS: true})
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "CACERT=" + r.Certificates.CA,
		"CERT=" + r.Certificates.ClientCertificate, "KEY=" + r.Certificates.ClientKey, "PASSWORD=" + launcher.Password}
	// Each load has several pages.
	megabytes := must.Repetitions(6, 50)
	if must.RunLong() {
		// Only the optimizing compiler uses the processor's AES.
		environment = append(environment, "JAVA_TOOL_OPTIONS=")
	}
	view := func(name string, smallKeys int) string {
		return fmt.Sprintf("view %s keys=%d MB=%d", name, 4*megabytes+smallKeys, megabytes)
	}
	rig.AwaitAll(startProbes(t, "follow", append(slices.Clone(environment), "PASSWORD=wrong")...), "authentication failed")
	for name, content := range rig.ManyFiles(4*megabytes, 250_000) {
		r.Write("/shop/"+name, content)
	}
	r.Write("/shop/limits.json", `{"orders": 5}`, "/shop/doomed", "")
	probes := startProbes(t, "follow", environment...)
	rig.AwaitAll(probes, view("", 2)+" stale=false\norders 5")
	change := func(name string) {
		t.Helper()
		r.Write("/shop/a", name, "/shop/z", name)
		rig.AwaitAll(probes, view(name, 4))
	}
	r.Faulty = true
	// Each member has its turn, so the member of each application is among them.
	for _, member := range r.Members {
		must.Succeed(t, member.Kill9())
		change("killed-" + member.Name)
		must.Succeed(t, r.RestartAll())
	}
	for i, member := range r.Members {
		// clientv3 would send each login of the test itself to the frozen member.
		r.Client.SetEndpoints(r.Member((i + 1) % 3).Endpoint())
		must.Succeed(t, member.Pause())
		change("frozen-" + member.Name)
		must.Succeed(t, member.Resume())
	}
	// A token lasts 3 s, and nothing tells of its end before the next use.
	time.Sleep(4 * time.Second)
	change("expired-token")

	rig.SignalAll(probes, syscall.SIGSTOP)
	r.KillAll()
	must.Succeed(t, r.RestartAll())
	r.Write("/shop/a", "compacted", "/shop/z", "compacted", "/shop/limits.json", `{"orders": 6}`)
	must.Recover(r, "compact", func(ctx context.Context) error {
		deleted, err := r.Client.Delete(ctx, "/shop/doomed")
		if err == nil {
			_, err = r.Client.Compact(ctx, deleted.Header.Revision)
		}
		if errors.Is(err, rpctypes.ErrCompacted) {
			return nil // by an earlier attempt whose response was lost
		}
		return err
	})
	rig.SignalAll(probes, syscall.SIGCONT)
	rig.AwaitAll(probes, view("compacted", 3)+" stale=false")
	awaitCached(t, "compacted", goProject(t)+"/cache", javaProject(t)+"/cache")

	r.Write("/shop/limits.json", `{"orders": "many"}`)
	rig.AwaitAll(probes, `"limits.json": `)
	r.KillAll()
	rig.AwaitAll(probes, "stale=true")
	for _, probe := range probes {
		if output := probe.Printed(); strings.Contains(output, "HALF") || strings.Count(output, "\norders ") != 2 {
			t.Errorf("%v has seen half a change or a bad value:\n%s", probe.Command.Args, output)
		}
		probe.Kill()
	}
	probes = startProbes(t, "follow", environment...)
	rig.AwaitAll(probes, view("compacted", 3)+" stale=true\norders 6")
	must.Succeed(t, r.RestartAll())
	rig.AwaitAll(probes, "stale=false")
}
