// SPDX-License-Identifier: Apache-2.0

// Package applications tests the Go and Java libraries in programs outside the checkout.
package applications

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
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

// The folders of the projects.
type projects struct{ golang, java, spring string }

func TestApplicationsOutsideTheCheckout(t *testing.T) {
	made := projects{newGoProject(t), newJavaProject(t), newSpringProject(t)}
	tests := map[string]func(*testing.T){
		"tutorial": made.runTutorial, "faults": made.runFaults, "values in Java": made.decodeInJava,
		"values": made.decodeTheTable, "outages": made.runOutages, "cache": made.restartOnABadValue,
		"rollout": made.runRollout, "spring": made.runSpring, "spring on a standby": made.runSpringOnAStandby,
		"token file": made.runWithATokenFile, "beside": made.runBesideOtherLibraries, "callbacks": made.runCallbacksInJava,
		"slow callback":      made.outlastATokenInJava,
		"limit":              made.loadUnderALimit,
		"twenty":             made.rollOutToTwenty,
		"trials in Java":     made.tryInJava,
		"trials in Spring":   made.tryInSpring,
		"trials with koanf":  made.tryWithKoanf,
		"schemas":            made.compareSchemaWithBinder,
		"effects":            made.compareEffectsWithRuns,
		"Boot 3 with jasypt": func(t *testing.T) { made.compareWithFreshStarts(t, "lib3", "jasypt") },
		"Boot 4 with Cloud":  func(t *testing.T) { made.compareWithFreshStarts(t, "lib", "cloud") },
	}
	if must.RunLong() {
		tests["Boot 3 with Cloud"] = func(t *testing.T) { made.compareWithFreshStarts(t, "lib3", "cloud3") }
		tests["Boot 4"] = func(t *testing.T) { made.compareWithFreshStarts(t, "lib") }
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t) })
	}
}

func (p projects) decodeInJava(t *testing.T) {
	r := rig.New(t, 1)
	good := map[string]string{
		"plain.yaml":   "size: 5\nversion: 1.10\ntimeout: 90s\nnew: 1\n---\n",
		"aliases.yaml": "\ufeffa: &a {size: 4, timeout: 1m30s}\r\nb: &b 1.10\r\nsize: 5\r\n<<: *a\r\nversion: *b\r\n",
		"a.json":       "\ufeff" + `{"size": 5, "version": "1.10", "timeout": "PT90S"}`,
		"a.properties": "size=5\nversion=1.10\ntimeout=90000ms",
	}
	bad := map[string]string{"empty": "", "misspelled": "sise: 5", "no-value": "size:", "fraction": "size: 5.5",
		"endless": "&a {size: 5, a: *a}", "duration": "size: 5\ntimeout: 5"}
	r.Ctl("apply", rig.Folder(t, good), "--prefix=/values")
	r.Ctl("apply", rig.Folder(t, bad), "--prefix=/values")
	output := rig.Shell(t, p.java, "java -XX:TieredStopAtLevel=1 -cp 'lib/*:.' Probe decode", "ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint())
	for name := range good {
		r.Has(output, name+" Pool[size=5, version=1.10, timeout=PT1M30S]")
	}
	for name := range bad {
		r.Has(output, name+" refused")
	}
}

func (p projects) runCallbacksInJava(t *testing.T) {
	r := rig.New(t, 1)
	r.Write("/app/a.yaml", "mode: OFF\npaths: {a: 1, b: 2}")
	application := rig.Run(t, p.java, "java -cp 'lib/*:.' Callbacks "+r.Member(0).Endpoint(), []string{"PASSWORD="})
	application.Await("Rules[mode=OFF, paths={a=1, b=2}")
	r.AwaitApplications("/app/", 1)
	r.Write("/app/a.yaml", "mode: OFF\npaths: {b: 2, a: 1}")
	application.Await("paths={b=2, a=1}")
	r.Write("/app/a.yaml", "begins: 05.09.2030\nmode: 0")
	application.Await(`Check "a.yaml"`)
	application.Await("begins=2030-09-05")
	for _, day := range []string{"begins: 31.02.2030", "ends: 2030-02-31"} {
		r.Refused("Refused by", "apply", rig.Folder(t, rig.Files{"a.yaml": day}), "--prefix=/app", "--wait")
	}
	r.Refused("interrupted", "apply", rig.Folder(t, rig.Files{"a.yaml": "mode: INTERRUPT"}), "--prefix=/app", "--wait")
	r.Write("/app/a.yaml", "mode: EXIT")
	application.Await("closed\n")
	if calls := strings.Count(application.Printed(), "Equal["); calls != 1 {
		t.Fatalf("the callback ran %d times for equal values", calls)
	}
	if calls := strings.Count(application.Printed(), "INTERRUPT"); calls != 1 {
		t.Fatalf("the interrupt has ended the connection, and the callback ran %d times", calls)
	}
}

// A token that expires between the load and the watch is no failure of the member.
func (p projects) outlastATokenInJava(t *testing.T) {
	r := rig.NewGuarded(t, launcher.Options{Members: 1})
	r.Write("/app/a.yaml", "mode: OFF")
	application := rig.Run(t, p.java, "java -cp 'lib/*:.' Callbacks "+r.Member(0).Endpoint(), []string{"PASSWORD=" + launcher.Password})
	application.Await("mode=OFF")
	rig.SignalAll([]*rig.Program{application}, syscall.SIGSTOP)
	r.KillAll()
	must.Succeed(t, r.RestartAll())
	r.Write("/app/a.yaml", "mode: SLOW")
	rig.SignalAll([]*rig.Program{application}, syscall.SIGCONT)
	application.Await("mode=SLOW")
	r.Write("/app/a.yaml", "mode: ON")
	application.Await("mode=ON")
	if strings.Contains(application.Printed(), "ABORTED") {
		t.Fatal(application.Printed())
	}
}

func (p projects) probes(t testing.TB, mode string, environment ...string) []*rig.Program {
	return []*rig.Program{rig.Run(t, p.golang, "./probe "+mode, environment),
		rig.Run(t, p.java, "java -cp 'lib/*:.' Probe "+mode, environment)}
}

// The test runs the tutorial's commands as they stand there. Only the cluster is its own, because
// that of the tutorial has fixed ports.
func (p projects) runTutorial(t *testing.T) {
	r := rig.New(t, 3)
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "ETCDCTL_COMMAND_TIMEOUT=60s",
		"ETCDCTL_DIAL_TIMEOUT=30s", "DATUMCTL_STRICT=1", "PATH=" + filepath.Dir(launcher.DatumctlBinary()) + ":" + os.Getenv("PATH")}
	directory := t.TempDir()
	var applications []*rig.Program
	var promised []string
	output, kills := "", 0
	for _, block := range blocksOf(t, "docs/tutorial.md") {
		code := strings.TrimSpace(block.code)
		switch {
		case strings.Contains(code, "pkill -9"):
			r.KillAll()
			must.Succeed(t, r.RestartAll())
			kills++
		case strings.Contains(code, "./bazelw"):
		case code == "./shop":
			applications = append(applications, rig.Run(t, p.golang, code, environment))
		case strings.HasPrefix(code, "java "):
			applications = append(applications, rig.Run(t, p.java, code, environment))
		case block.language == "sh":
			if strings.Contains(code, "--wait") {
				r.AwaitApplications("/shop/", 2)
			}
			output = rig.Shell(t, directory, code, environment...)
		case strings.HasPrefix(code, "host "):
			promised = append(promised, code)
			rig.AwaitAll(applications, code+"\n")
		default:
			times := regexp.MustCompile(`\S+Z,`)
			r.Has(times.ReplaceAllString(output, ""), strings.Split(times.ReplaceAllString(code, ""), "\n")...)
		}
	}
	if len(applications) != 2 || kills != 1 || len(promised) < 3 {
		t.Fatalf("the tutorial has %d applications, %d kills and the outputs %q", len(applications), kills, promised)
	}
	for _, application := range applications {
		printed := slices.DeleteFunc(strings.Split(application.Printed(), "\n"), func(line string) bool {
			return !strings.HasPrefix(line, "host ")
		})
		if !slices.Equal(printed, promised) {
			t.Errorf("%v printed %q, want %q", application.Command.Args, printed, promised)
		}
	}
	rig.AwaitAll(p.probes(t, "beside", environment...), "keys 2 changes 4")
}

func (p projects) runFaults(t *testing.T) {
	r := rig.NewGuarded(t, launcher.Options{Members: 3, TLS: true})
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "CACERT=" + r.Certificates.CA,
		"CERT=" + r.Certificates.ClientCertificate, "KEY=" + r.Certificates.ClientKey, "PASSWORD=" + launcher.Password}
	// Only the optimizing compiler uses the processor's AES, and each load decrypts 50 MB.
	environment = append(environment, "JAVA_TOOL_OPTIONS=")
	rig.AwaitAll(p.probes(t, "follow", append(slices.Clone(environment), "PASSWORD=wrong")...), "authentication failed")
	for name, content := range rig.ManyFiles(200, 250_000) {
		r.Write("/shop/"+name, content)
	}
	r.Write("/shop/limits.json", `{"orders": 5}`, "/shop/doomed", "")
	probes := p.probes(t, "follow", environment...)
	rig.AwaitAll(probes, "view  keys=202 MB=50 stale=false\norders 5")
	change := func(name string) {
		t.Helper()
		r.Write("/shop/a", name, "/shop/z", name)
		rig.AwaitAll(probes, "view "+name+" keys=204 MB=50")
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
	rig.AwaitAll(probes, "view compacted keys=203 MB=50 stale=false")
	for _, project := range []string{p.golang, p.java} {
		must.Eventually(r, "the cache file", func(context.Context) error {
			if cache, _ := os.ReadFile(filepath.Join(project, "cache")); !strings.Contains(string(cache), "Y29tcGFjdGVk") {
				return must.NotYet("%s has no cache file with \"compacted\"", project)
			}
			return nil
		})
	}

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
	probes = p.probes(t, "follow", environment...)
	rig.AwaitAll(probes, "view compacted keys=203 MB=50 stale=true\norders 6")
	must.Succeed(t, r.RestartAll())
	rig.AwaitAll(probes, "stale=false")
}
