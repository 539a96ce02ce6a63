// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/nacos"
)

const (
	// The default of --auth-token-ttl. Clients log in again after half of it.
	tokenLife = 300 * time.Second
	// An instance that nobody has taken over is gone after this time.
	leaseLife = 80 * time.Second
)

// A fleet has one process of each client. Each is a provider and a consumer of one service.
type fleet struct {
	t        *testing.T
	cluster  *launcher.Cluster
	archive  string
	names    []string
	programs []*program
}

func addressOf(i int) string { return fmt.Sprint("10.0.0.", i+1) }

func (f *fleet) ctl(arguments ...string) error {
	_, err := f.cluster.Member(0).Datumctl("--user=root:" + launcher.Password).Run(arguments...)
	return err
}

func (f *fleet) call(method, path string, parameters url.Values, result any) {
	f.t.Helper()
	parameters["serviceName"], parameters["username"], parameters["password"] = []string{"cart"}, []string{"app"}, []string{launcher.Password}
	must.Recover(f.t, path, func(context.Context) error {
		return nacos.HTTP{Address: f.cluster.Member(0).NacosAddress}.JSON(method, path, parameters, result)
	})
}

// holds fails for each provider that is not listed as healthy during the whole time.
func (f *fleet) holds(limit time.Duration) {
	type host struct{ IP string }
	missing := map[string][]time.Duration{}
	for begin := time.Now(); time.Since(begin) < limit; time.Sleep(time.Second) {
		var list struct{ Hosts []host }
		f.call("GET", "/nacos/v1/ns/instance/list", url.Values{"healthyOnly": {"true"}}, &list)
		for i, name := range f.names {
			if !slices.Contains(list.Hosts, host{addressOf(i)}) {
				missing[name] = append(missing[name], time.Since(begin).Round(time.Second))
			}
		}
	}
	for name, times := range missing {
		f.t.Errorf("%s is missing from %v to %v of %v", name, times[0], times[len(times)-1], limit)
	}
}

// allHear waits until each consumer has all providers, and these addresses.
func (f *fleet) allHear(more ...string) {
	var want []string
	for i := range f.names {
		want = append(want, addressOf(i))
	}
	for i, name := range f.names {
		f.t.Run(name, func(t *testing.T) { f.programs[i].await(t, "instances", strings.Join(slices.Concat(want, more), " ")) })
	}
}

func (f *fleet) killAll() {
	for _, member := range f.cluster.Members {
		must.Succeed(f.t, member.Kill9())
	}
}

func (f *fleet) rollingRestart() {
	for _, member := range f.cluster.Members {
		must.Succeed(f.t, errors.Join(member.Stop(), member.Restart()))
		f.holds(5 * time.Second)
	}
}

func (f *fleet) restartOfAll() {
	f.killAll()
	must.Succeed(f.t, f.cluster.RestartAll())
}

func (f *fleet) longOutage() {
	must.Succeed(f.t, errors.Join(f.cluster.Member(1).Kill9(), f.cluster.Member(2).Kill9()))
	time.Sleep(tokenLife + 30*time.Second)
	must.Succeed(f.t, f.cluster.RestartAll())
}

// The consumers have newer lists than the backup, and the restore has no bump.
func (f *fleet) restore() {
	backup := f.t.TempDir() + "/backup.db"
	f.cluster.Member(0).CatchUp(f.t)
	must.Succeed(f.t, f.ctl("snapshot", "save", backup))
	for i := range 200 {
		f.change("POST", fmt.Sprint("turn=", i))
	}
	f.change("DELETE", "")
	f.allHear()
	f.killAll()
	for _, m := range f.cluster.Members {
		must.Succeed(f.t, errors.Join(m.Wipe(), f.ctl("snapshot", "restore", backup, "--name="+m.Name, "--data-dir="+m.DataDir(),
			"--initial-cluster="+f.cluster.InitialCluster(), "--initial-cluster-token=restored", "--initial-advertise-peer-urls="+m.PeerURL)))
	}
	must.Succeed(f.t, f.cluster.RestartAll())
	f.holds(tokenLife/2 + 20*time.Second)
}

// The promoted server takes the addresses of the primary, as behind a load balancer.
func (f *fleet) switchToStandby() {
	standby := nacos.Start(f.t, 1, "--standby-of="+f.archive)
	must.Succeed(f.t, f.ctl("archive", "hand-over"))
	f.killAll()
	urls := []string{"http://" + standby.Member(0).NacosAddress}
	for _, member := range f.cluster.Members {
		urls = append(urls, "http://"+member.NacosAddress)
	}
	f.cluster = standby
	must.Succeed(f.t, standby.Member(0).Restart("--nacos-listen-urls="+strings.Join(urls, ",")))
	must.Recover(f.t, "the promotion", func(context.Context) error { return f.ctl("standby", "promote") })
	f.holds(tokenLife/2 + 20*time.Second)
}

const lateAddress = "10.0.1.1"

func (f *fleet) change(method, metadata string) {
	f.call(method, "/nacos/v2/ns/instance", url.Values{"ip": {lateAddress}, "port": {"80"}, "ephemeral": {"false"}, "metadata": {metadata}}, new(any))
}

func (f *fleet) add(name string, command []string) {
	p := start(f.t, command, f.cluster, "app")
	s := &scene{t: f.t, program: p, cluster: f.cluster}
	s.do("subscribe", "cart")
	s.do("join", "cart", addressOf(len(f.names)))
	f.names, f.programs = append(f.names, name), append(f.programs, p)
	// Python's client checks its connection only while it is idle.
	if strings.HasSuffix(name, "busy") {
		go func() {
			for ; f.t.Context().Err() == nil; time.Sleep(2 * time.Second) {
				_, _ = p.call("query", "cart")
			}
		}()
	}
}

func TestEachClientOutlastsEachEvent(t *testing.T) {
	commands := map[string][]string{}
	for _, name := range []string{"java 1.4.8", "java 2.5.2", "java 3.2.1", "go", "python 2.0.9", "python 3.2.0", "node"} {
		folder, version, _ := strings.Cut(name, " ")
		commands[name] = prepare(t, folder, version)
	}
	for name, event := range map[string]func(*fleet){
		"rolling restart": (*fleet).rollingRestart, "restart of all": (*fleet).restartOfAll, "long outage": (*fleet).longOutage,
		"restore": (*fleet).restore, "standby": (*fleet).switchToStandby,
	} {
		t.Run(name, func(t *testing.T) {
			f := &fleet{t: t, archive: "file://" + t.TempDir() + "/archive"}
			f.cluster = nacos.Start(t, 3, "--archive-url="+f.archive)
			must.Succeed(t, f.cluster.TurnOnAuthentication(t.Context()))
			for name, command := range commands {
				f.add(name, command)
			}
			// Calls during an outage can make this client cancel its own task that registers again
			// (docs/nacos-services.md).
			if name == "rolling restart" {
				f.add("python 2.0.9 busy", commands["python 2.0.9"])
			}
			f.allHear()
			// The clients start one after the other, because their first calls have short timeouts.
			t.Parallel()
			event(f)
			f.holds(leaseLife)
			f.change("POST", "")
			f.allHear(lateAddress)
		})
	}
}
