// SPDX-License-Identifier: Apache-2.0

package applications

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

// Two run Spring Boot, two Java, eight Go, and eight `sync`. Each has the label id=NUMBER.
type twenty struct {
	*rig.Rig
	projects
	home     string
	programs [20]*rig.Program
}

// Spring Boot 4 and 3, Java, Go and sync.
var oneOfEachKind = []int{0, 1, 2, 4, 12}

func (f *twenty) begin(i int) {
	cache := fmt.Sprint(f.home, "/", i)
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(f.Endpoints(), ","), "CACHE=" + cache, fmt.Sprint("ID=", i)}
	switch {
	case i < 2:
		f.programs[i] = f.startSpring(f.Rig, []string{"lib", "lib3"}[i], freeAddress(f),
			fmt.Sprint("--spring.profiles.active=mortal --management.endpoint.health.probes.enabled=true --datum.cache-file=", cache, " --datum.labels.id=", i,
				" --management.endpoints.web.exposure.include=", []string{"health", "info"}[i]))
	case i < 4:
		f.programs[i] = rig.Run(f, f.java, "java -XX:+UseSerialGC -cp 'lib/*:.' Mortal", environment)
	case i < 12:
		f.programs[i] = rig.Run(f, f.golang, "./mortal", environment)
	default:
		const file = ` "$DATUM_DIR/application.yml"`
		f.programs[i] = rig.Start(f, f.Command("sync", cache, "--prefix=/shop", fmt.Sprint("--label=id=", i), "--health", "! grep sick"+file,
			"--reload", "grep greeting"+file+" >>"+cache+".loaded; if grep fatal"+file+"; then (sleep 3; kill -9 $PPID) & fi"))
	}
}

// greetings returns what the application has used, in order.
func (f *twenty) greetings(i int) (all []string) {
	loaded, _ := os.ReadFile(fmt.Sprint(f.home, "/", i, ".loaded"))
	for line := range strings.Lines(f.programs[i].Printed() + string(loaded)) {
		if greeting, found := strings.CutPrefix(strings.TrimSpace(line), "greeting: "); found {
			all = append(all, greeting)
		}
	}
	return all
}

func (f *twenty) reached(greeting string) (all []int) {
	for i := range f.programs {
		if slices.Contains(f.greetings(i), greeting) {
			all = append(all, i)
		}
	}
	return all
}

func (f *twenty) uses(i int, greeting string) {
	f.Helper()
	must.Happen(f, fmt.Sprint(i, " uses ", greeting), func() bool { all := f.greetings(i); return len(all) > 0 && all[len(all)-1] == greeting })
}

func shopWith(greeting string) string { return "shop:\n  orders: 1\n  greeting: " + greeting + "\n" }

func (f *twenty) rollOut(content, stages, bake string) *rig.Program {
	return rig.Start(f, f.Command("apply", rig.Folder(f, rig.Files{"application.yml": content}), "--prefix=/shop", "--rollout="+stages, "--bake="+bake))
}

func (p projects) rollOutToTwenty(t *testing.T) {
	f := &twenty{Rig: rig.New(t, 3), projects: p, home: t.TempDir()}
	f.Write("/shop/application.yml", shopWith("hello"))
	changes := f.Client.Watch(t.Context(), "/shop/", clientv3.WithPrefix(), clientv3.WithRev(3))
	for i := range f.programs {
		f.begin(i)
	}
	f.AwaitTriers("/shop/", 20)

	f.rollOut(shopWith("fatal"), "1,25%", "1m").Ends(1, "has died")
	dead := f.reached("fatal")
	if len(dead) != 1 {
		t.Fatalf("the fatal value has reached %v", dead)
	}
	f.begin(dead[0])
	f.AwaitTriers("/shop/", 20)
	for _, i := range oneOfEachKind {
		f.rollOut(shopWith("sick"), fmt.Sprint("id=", i), "1m").Ends(1, "is unhealthy")
		f.uses(i, "hello")
	}
	if got := f.reached("sick"); !slices.Equal(got, oneOfEachKind) {
		t.Fatalf("the sick value has reached %v", got)
	}
	// Only sync reads this key.
	unread := rig.Start(t, f.Command("put", "/shop/other", "1", "--rollout=100%"))
	unread.Await("on 8 of 8")
	f.Ctl("rollout", "abort", "7")
	f.rollOut(shopWith("hello")+"server.tomcat.threads.max: 9", "id=0", "1ms").Await("needs a restart")
	f.Ctl("rollout", "abort", "8")

	good := f.rollOut(shopWith("welcome"), "1,25%", "10s")
	for _, size := range []int{1, 5} {
		good.Await(fmt.Sprint("on ", size, " of 20"))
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

	// A bean that only the trial can create must not refuse the return.
	f.AwaitTriers("/shop/", 20)
	f.rollOut(shopWith("lazy")+"feature.url: a", "id=1", "1m").Ends(1, "a listener has thrown")
	f.uses(1, "welcome")
	f.rollOut(shopWith("lazy and well")+"feature.url: a", "id=0", "1h")
	f.uses(0, "lazy and well")
	f.Write("/shop/application.yml", shopWith("direct"))
	f.uses(0, "direct")

	// Java and Go read this key only at their start.
	for n, i := range []int{2, 4} {
		rig.Start(t, f.Command("put", "/shop/port", "1", fmt.Sprint("--rollout=id=", i), "--bake=1ms")).Await("needs a restart")
		f.Ctl("rollout", "abort", fmt.Sprint(12+n))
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
	f.uses(12, "direct")
	must.Happen(t, "five have stopped", func() bool { return strings.Count(f.Ctl("rollout", "show", "14"), ", stopped\n") == 5 })
}

func (p projects) tryInJava(t *testing.T) {
	r := rig.New(t, 1)
	r.Write("/t/plain/once", "old", "/t/plain/often", "old", "/t/binding/a", "old", "/t/listener/a", "old")
	application := rig.Run(t, p.java, "java -cp 'lib/*:.' Trying "+r.Member(0).Endpoint(), nil)
	r.AwaitTriers("/t/", 7)
	if had := strings.Count(r.Ctl("applications", "/t/", "-w", "json"), `"had_keys":true`); had != 3 {
		t.Errorf("%d applications say that they had keys", had)
	}
	for i, key := range []string{"/t/many/k599", "/t/plain/once"} {
		rig.Start(t, r.Command("put", key, "new", "--rollout=1", "--bake=1ms")).Await("needs a restart")
		r.Ctl("rollout", "abort", fmt.Sprint(i+1))
	}
	rig.Start(t, r.Command("put", "/t/plain/often", "new", "--rollout=1", "--bake=1ms")).Ends(0, "Written")

	rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"binding/a": "sick", "listener/a": "sick"}), "--prefix=/t", "--rollout=1")).Await("on 2 of 2")
	bothUse := func(value string) {
		must.Happen(t, "both use "+value, func() bool { return strings.Count(application.Printed(), " uses "+value) == 2 })
	}
	bothUse("sick")
	r.Ctl("rollout", "abort", "4")
	bothUse("old again")

	rig.Start(t, r.Command("put", "/t/pair/b", "tried", "--rollout=1", "--bake=1h")).Await("on 1 of 1")
	apply := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"a": "needs b"}), "--prefix=/t/pair", "--wait"))
	application.Await("pair has a and b")
	r.Ctl("rollout", "abort", "5")
	apply.Ends(1, "a needs b")

	rig.Start(t, r.Command("put", "/t/empty/a", "first", "--rollout=1", "--bake=1ms")).Await("needs a restart")
	r.Write("/t/empty/b", "the stored mend")
	application.Await("the stored mend")

	r.Ctl("rollout", "abort", "6")
	r.Write("/t/busy/a", "old", "/t/busy/b", "old")
	application.Await("busy hangs")
	rig.Start(t, r.Command("put", "/t/busy/a", "new", "--rollout=1"))
	must.Happen(t, "the busy one reports its trial", func() bool {
		return strings.Contains(r.Ctl("applications", "/t/busy/", "-w", "json"), `"rollout":7`)
	})
}

func (p projects) tryInSpring(t *testing.T) {
	f := &twenty{Rig: rig.New(t, 1), projects: p, home: t.TempDir()}
	f.Write("/shop/application.yml", shopWith("hello"))
	gate := t.TempDir()
	f.programs[0] = f.startSpring(f.Rig, "lib/*:cloud", freeAddress(f),
		"--spring.profiles.active=clumsy --management.endpoint.health.probes.enabled=true --gate="+gate)
	f.AwaitTriers("/shop/", 1)
	early := rig.Start(t, f.Command("put", "/shop/application.yml", shopWith("early"), "--rollout=1", "--bake=1ms", "--health-timeout=5m"))
	early.Await("gives no sign of health")
	must.Succeed(t, os.Remove(gate))
	early.Ends(0, "Written as revision 3")

	f.rollOut(shopWith("grown"), "1", "1h")
	f.uses(0, "grown")
	must.Succeed(t, os.WriteFile(gate+".throws", nil, 0o600))
	f.Ctl("rollout", "abort", "2")
	f.uses(0, "early")
}

func (p projects) tryWithKoanf(t *testing.T) {
	r := rig.New(t, 1)
	r.Write("/t/once.yml", "a: 1", "/t/watched.yml", "a: 1")
	rig.Run(t, p.golang, "./loader "+r.Member(0).Endpoint(), nil).Await("loaded")
	for _, value := range []string{"a: 2", "a: 2 # only a comment is new"} {
		rig.Start(t, r.Command("put", "/t/watched.yml", value, "--rollout=1", "--bake=1ms")).Ends(0, "Written")
	}
	rig.Start(t, r.Command("put", "/t/once.yml", "a: 2", "--rollout=1", "--bake=1ms")).Await("needs a restart")
	r.Write("/t/other", "")
	must.Happen(t, "the canary has the other key", func() bool {
		return strings.Contains(r.Ctl("applications", "--write-out=json"), `"accepted_revision":5`)
	})
	r.Has(r.Ctl("applications", "--write-out=json"), `"needs_restart":"once.yml"`)
}
