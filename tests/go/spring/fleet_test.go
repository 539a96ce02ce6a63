// SPDX-License-Identifier: Apache-2.0

package spring

import (
	"encoding/base64"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The kinds of applications, beside boot3 and boot4.
const (
	java   = "java"
	golang = "go"
	synced = "sync"
)

// Each application of a fleet has the label id=INDEX.
type fleet struct {
	*rig.Rig
	home     string
	kinds    []string
	programs []*rig.Program
	// The number of the last rollout.
	rollouts int
}

func (f *fleet) begin(i int) {
	cache := fmt.Sprint(f.home, "/", i)
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(f.Endpoints(), ","), "CACHE=" + cache, fmt.Sprint("ID=", i)}
	switch kind := f.kinds[i]; kind {
	case boot4, boot3:
		f.programs[i] = startShop(f.Rig, kind, freeAddress(f),
			fmt.Sprint("--spring.profiles.active=mortal --management.endpoint.health.probes.enabled=true --datum.cache-file=", cache, " --datum.labels.id=", i,
				" --management.endpoints.web.exposure.include=", map[string]string{boot4: "health", boot3: "info"}[kind]))
	case java:
		f.programs[i] = rig.Run(f, springProject(f), "java -XX:+UseSerialGC -cp 'bare/*:classes' Mortal", environment)
	case golang:
		f.programs[i] = rig.Run(f, goProject(f), "./mortal", environment)
	default:
		const file = ` "$DATUM_DIR/application.yml"`
		f.programs[i] = rig.Start(f, f.Command("sync", cache, "--prefix=/shop", fmt.Sprint("--name=sync@", i), fmt.Sprint("--label=id=", i), "--health", "! grep sick"+file,
			"--reload", "grep greeting"+file+" >>"+cache+".loaded; if grep fatal"+file+"; then (sleep 3; kill -9 $PPID) & fi"))
	}
}

// greetings returns what the application has used, in order.
func (f *fleet) greetings(i int) (all []string) {
	loaded, _ := os.ReadFile(fmt.Sprint(f.home, "/", i, ".loaded"))
	for line := range strings.Lines(f.programs[i].Printed() + string(loaded)) {
		if greeting, found := strings.CutPrefix(strings.TrimSpace(line), "greeting: "); found {
			all = append(all, greeting)
		}
	}
	return all
}

func (f *fleet) reached(greeting string) (all []int) {
	for i := range f.programs {
		if slices.Contains(f.greetings(i), greeting) {
			all = append(all, i)
		}
	}
	return all
}

func (f *fleet) uses(i int, greeting string) {
	f.Helper()
	must.Happen(f, fmt.Sprint(i, " uses ", greeting), func() bool { all := f.greetings(i); return len(all) > 0 && all[len(all)-1] == greeting })
}

func shopWith(greeting string) string { return "shop:\n  orders: 1\n  greeting: " + greeting + "\n" }

func (f *fleet) start(arguments ...string) *rig.Program {
	f.rollouts++
	return rig.Start(f, f.Command(arguments...))
}

func (f *fleet) rollOut(content, stages, bake string) *rig.Program {
	return f.start("apply", rig.Folder(f, rig.Files{"application.yml": content}), "--prefix=/shop", "--rollout="+stages, "--bake="+bake)
}

func (f *fleet) abort() { f.Ctl("rollout", "abort", fmt.Sprint(f.rollouts)) }

func TestRolloutsReachAFleetOfAllKindsInStages(t *testing.T) {
	t.Parallel()
	goProject(t)
	springProject(t)
	many := must.Repetitions(3, 8)
	kinds := slices.Concat(must.Repetitions([]string{boot3, java}, []string{boot4, boot3, java, java}),
		slices.Repeat([]string{golang}, many), slices.Repeat([]string{synced}, many))
	first := func(kind string) int { return slices.Index(kinds, kind) }
	var oneOfEachKind []int
	for _, kind := range slices.Compact(slices.Clone(kinds)) {
		oneOfEachKind = append(oneOfEachKind, first(kind))
	}
	f := &fleet{Rig: rig.New(t, 3), home: t.TempDir(), kinds: kinds, programs: make([]*rig.Program, len(kinds))}
	f.Write("/shop/application.yml", shopWith("hello"))
	changes := f.Client.Watch(t.Context(), "/shop/", clientv3.WithPrefix(), clientv3.WithRev(3))
	for i := range f.programs {
		f.begin(i)
	}
	f.AwaitTriers("/shop/", len(kinds))

	f.rollOut(shopWith("fatal"), "1,25%", "1m").Ends(1, "has died")
	dead := f.reached("fatal")
	if len(dead) != 1 {
		t.Fatalf("the fatal value has reached %v", dead)
	}
	f.begin(dead[0])
	f.AwaitTriers("/shop/", len(kinds))
	for _, i := range oneOfEachKind {
		f.rollOut(shopWith("sick"), fmt.Sprint("id=", i), "1m").Ends(1, "is unhealthy")
		f.uses(i, "hello")
	}
	if got := f.reached("sick"); !slices.Equal(got, oneOfEachKind) {
		t.Fatalf("the sick value has reached %v", got)
	}
	// Only sync reads this key.
	f.start("put", "/shop/other", "1", "--rollout=100%").Await(fmt.Sprint("on ", many, " of ", many))
	f.abort()
	f.rollOut(shopWith("hello")+"server.tomcat.threads.max: 9", "id=0", "1ms").Await("needs a restart")
	f.abort()

	good := f.rollOut(shopWith("welcome"), "1,25%", "10s")
	// The last stage grows to one instance of each of the four programs.
	for _, size := range []int{1, max(4, len(kinds)/4)} {
		good.Await(fmt.Sprint("on ", size, " of ", len(kinds)))
		// The line comes when the stage has chosen, and the values are still on their way.
		must.Happen(t, "the canaries have the value", func() bool { return len(f.reached("welcome")) >= size })
		must.Succeed(t, must.Return[*launcher.Member](t)(f.Leader(t.Context())).Kill9())
		if got := f.reached("welcome"); len(got) != size {
			t.Fatalf("a stage of %d has reached %v", size, got)
		}
		must.Succeed(t, f.RestartAll())
	}
	good.Ends(0, "Written as revision 3")
	for i := range f.programs {
		f.uses(i, "welcome")
	}
	if events := (<-changes).Events; len(events) != 1 || string(events[0].Kv.Value) != shopWith("welcome") || f.Revision() != 3 {
		t.Fatalf("the watcher has seen %v", events)
	}

	f.AwaitTriers("/shop/", len(kinds))
	// Java and Go count their requests, and read the port only at their start.
	for _, kind := range []string{java, golang} {
		f.rollOut(shopWith("errors"), fmt.Sprint("id=", first(kind)), "1h").Ends(1, " requests, and 0 of ")
		port := f.start("put", "/shop/port", kind, fmt.Sprint("--rollout=id=", first(kind)), "--bake=1h")
		port.Await("needs a restart")
		stopInOrder(f.programs[first(kind)])
		f.begin(first(kind))
		f.programs[first(kind)].Await("port: " + kind)
		port.Await("bakes")
		f.abort()
		must.Happen(t, "the start has kept the port", func() bool { return strings.Contains(f.Ctl("applications"), "needs a restart: port") })
		stopInOrder(f.programs[first(kind)])
		f.begin(first(kind))
		f.AwaitTriers("/shop/", len(kinds))
	}

	// An orderly stop saves the cache file, and is no failure.
	f.rollOut(shopWith("trial"), "100%", "1h")
	for _, i := range oneOfEachKind {
		f.uses(i, "trial")
		rig.SignalAll(f.programs[i:i+1], syscall.SIGTERM)
		_ = f.programs[i].Command.Wait()
		cache, _ := os.ReadFile(fmt.Sprint(f.home, "/", i))
		if strings.Contains(string(cache), base64.StdEncoding.EncodeToString([]byte(shopWith("trial")))) {
			t.Errorf("%d has saved the trial", i)
		}
	}
	f.uses(first(synced), "welcome")
	must.Happen(t, "one of each kind has stopped", func() bool {
		return strings.Count(f.Ctl("rollout", "show", fmt.Sprint(f.rollouts)), ", stopped\n") == len(oneOfEachKind)
	})
}
