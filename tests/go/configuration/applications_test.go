// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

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
	r := newRig(t, 1)
	good := map[string]string{
		"plain.yaml":   "size: 5\nversion: 1.10\ntimeout: 90s\nnew: 1\n---\n",
		"aliases.yaml": "\ufeffa: &a {size: 4, timeout: 1m30s}\r\nb: &b 1.10\r\nsize: 5\r\n<<: *a\r\nversion: *b\r\n",
		"a.json":       "\ufeff" + `{"size": 5, "version": "1.10", "timeout": "PT90S"}`,
		"a.properties": "size=5\nversion=1.10\ntimeout=90000ms",
	}
	bad := map[string]string{"empty": "", "misspelled": "sise: 5", "no-value": "size:", "fraction": "size: 5.5",
		"endless": "&a {size: 5, a: *a}", "duration": "size: 5\ntimeout: 5"}
	r.ctl("apply", folder(t, good), "--prefix=/values")
	r.ctl("apply", folder(t, bad), "--prefix=/values")
	output := shell(t, p.java, "java -XX:TieredStopAtLevel=1 -cp 'lib/*:.' Probe decode", "ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint())
	for name := range good {
		r.has(output, name+" Pool[size=5, version=1.10, timeout=PT1M30S]")
	}
	for name := range bad {
		r.has(output, name+" refused")
	}
}

func (p projects) runCallbacksInJava(t *testing.T) {
	r := newRig(t, 1)
	r.write("/app/a.yaml", "mode: OFF\npaths: {a: 1, b: 2}")
	application := run(t, p.java, "java -cp 'lib/*:.' Callbacks "+r.Member(0).Endpoint(), []string{"PASSWORD="})
	application.await("Rules[mode=OFF, paths={a=1, b=2}")
	r.awaitApplications("/app/", 1)
	r.write("/app/a.yaml", "mode: OFF\npaths: {b: 2, a: 1}")
	application.await("paths={b=2, a=1}")
	r.write("/app/a.yaml", "begins: 05.09.2030\nmode: 0")
	application.await(`Check "a.yaml"`)
	application.await("begins=2030-09-05")
	for _, day := range []string{"begins: 31.02.2030", "ends: 2030-02-31"} {
		r.refused("Refused by", "apply", folder(t, files{"a.yaml": day}), "--prefix=/app", "--wait")
	}
	r.refused("interrupted", "apply", folder(t, files{"a.yaml": "mode: INTERRUPT"}), "--prefix=/app", "--wait")
	r.write("/app/a.yaml", "mode: EXIT")
	application.await("closed\n")
	if calls := strings.Count(application.output(), "Equal["); calls != 1 {
		t.Fatalf("the callback ran %d times for equal values", calls)
	}
	if calls := strings.Count(application.output(), "INTERRUPT"); calls != 1 {
		t.Fatalf("the interrupt has ended the connection, and the callback ran %d times", calls)
	}
}

// A token that expires between the load and the watch is no failure of the member.
func (p projects) outlastATokenInJava(t *testing.T) {
	r := guardedRig(t, launcher.Options{Members: 1})
	r.write("/app/a.yaml", "mode: OFF")
	application := run(t, p.java, "java -cp 'lib/*:.' Callbacks "+r.Member(0).Endpoint(), []string{"PASSWORD=" + launcher.Password})
	application.await("mode=OFF")
	signalAll([]*program{application}, syscall.SIGSTOP)
	r.killAll()
	must.Succeed(t, r.RestartAll())
	r.write("/app/a.yaml", "mode: SLOW")
	signalAll([]*program{application}, syscall.SIGCONT)
	application.await("mode=SLOW")
	r.write("/app/a.yaml", "mode: ON")
	application.await("mode=ON")
	if strings.Contains(application.output(), "ABORTED") {
		t.Fatal(application.output())
	}
}

func run(t testing.TB, directory, line string, environment []string) *program {
	command := exec.Command("bash", "-c", "exec "+line)
	// These JVMs live for seconds, so the optimizing compiler would only cost CPU time.
	command.Env = append(append(os.Environ(), "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1"), environment...)
	command.Dir = directory
	return start(t, command)
}

func (p projects) probes(t testing.TB, mode string, environment ...string) []*program {
	return []*program{run(t, p.golang, "./probe "+mode, environment),
		run(t, p.java, "java -cp 'lib/*:.' Probe "+mode, environment)}
}

func awaitAll(programs []*program, text string) {
	for _, program := range programs {
		program.Helper()
		program.await(text)
	}
}

// The test runs the tutorial's commands as they stand there. Only the cluster is its own, because
// that of the tutorial has fixed ports.
func (p projects) runTutorial(t *testing.T) {
	r := newRig(t, 3)
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "ETCDCTL_COMMAND_TIMEOUT=60s",
		"ETCDCTL_DIAL_TIMEOUT=30s", "DATUMCTL_STRICT=1", "PATH=" + filepath.Dir(os.Getenv("DATUMCTL")) + ":" + os.Getenv("PATH")}
	directory := t.TempDir()
	var applications []*program
	var promised []string
	output, kills := "", 0
	for _, block := range blocksOf(t, "docs/tutorial.md") {
		code := strings.TrimSpace(block.code)
		switch {
		case strings.Contains(code, "pkill -9"):
			r.killAll()
			must.Succeed(t, r.RestartAll())
			kills++
		case strings.Contains(code, "./bazelw"):
		case code == "./shop":
			applications = append(applications, run(t, p.golang, code, environment))
		case strings.HasPrefix(code, "java "):
			applications = append(applications, run(t, p.java, code, environment))
		case block.language == "sh":
			if strings.Contains(code, "--wait") {
				r.awaitApplications("/shop/", 2)
			}
			output = shell(t, directory, code, environment...)
		case strings.HasPrefix(code, "host "):
			promised = append(promised, code)
			awaitAll(applications, code+"\n")
		default:
			times := regexp.MustCompile(`\S+Z,`)
			r.has(times.ReplaceAllString(output, ""), strings.Split(times.ReplaceAllString(code, ""), "\n")...)
		}
	}
	if len(applications) != 2 || kills != 1 || len(promised) < 3 {
		t.Fatalf("the tutorial has %d applications, %d kills and the outputs %q", len(applications), kills, promised)
	}
	for _, application := range applications {
		printed := slices.DeleteFunc(strings.Split(application.output(), "\n"), func(line string) bool {
			return !strings.HasPrefix(line, "host ")
		})
		if !slices.Equal(printed, promised) {
			t.Errorf("%v printed %q, want %q", application.command.Args, printed, promised)
		}
	}
	awaitAll(p.probes(t, "beside", environment...), "keys 2 changes 4")
}

// A cluster with passwords, and tokens that expire after 3 s however they are used.
func guardedRig(t *testing.T, options launcher.Options) *rig {
	key := filepath.Join(folder(t, map[string]string{"key": strings.Repeat("not random ", 6)}), "key")
	options.Binary = os.Getenv(launcher.ServerVariable)
	options.Flags = []string{"--bcrypt-cost=4", electionTimeout, "--auth-token=jwt,sign-method=HS256,ttl=3s,priv-key=" + key}
	cluster, err := launcher.StartWith(options)
	must.Succeed(t, err)
	t.Cleanup(cluster.Close)
	must.Succeed(t, cluster.TurnOnAuthentication(t.Context()))
	client, err := cluster.ConnectAs("root", cluster.Endpoints()...)
	must.Succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return &rig{TB: t, Cluster: cluster, client: client}
}

func (p projects) runFaults(t *testing.T) {
	r := guardedRig(t, launcher.Options{Members: 3, TLS: true})
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "CACERT=" + r.Certificates.CA,
		"CERT=" + r.Certificates.ClientCertificate, "KEY=" + r.Certificates.ClientKey, "PASSWORD=" + launcher.Password}
	// Only the optimizing compiler uses the processor's AES, and each load decrypts 50 MB.
	environment = append(environment, "JAVA_TOOL_OPTIONS=")
	awaitAll(p.probes(t, "follow", append(slices.Clone(environment), "PASSWORD=wrong")...), "authentication failed")
	for name, content := range manyFiles(200, 250_000) {
		r.write("/shop/"+name, content)
	}
	r.write("/shop/limits.json", `{"orders": 5}`, "/shop/doomed", "")
	probes := p.probes(t, "follow", environment...)
	awaitAll(probes, "view  keys=202 MB=50 stale=false\norders 5")
	change := func(name string) {
		t.Helper()
		r.write("/shop/a", name, "/shop/z", name)
		awaitAll(probes, "view "+name+" keys=204 MB=50")
	}
	r.faulty = true
	// Each member has its turn, so the member of each application is among them.
	for _, member := range r.Members {
		must.Succeed(t, member.Kill9())
		change("killed-" + member.Name)
		must.Succeed(t, r.RestartAll())
	}
	for i, member := range r.Members {
		// clientv3 would send each login of the test itself to the frozen member.
		r.client.SetEndpoints(r.Member((i + 1) % 3).Endpoint())
		must.Succeed(t, member.Pause())
		change("frozen-" + member.Name)
		must.Succeed(t, member.Resume())
	}
	time.Sleep(4 * time.Second)
	change("expired-token")

	signalAll(probes, syscall.SIGSTOP)
	r.killAll()
	must.Succeed(t, r.RestartAll())
	r.write("/shop/a", "compacted", "/shop/z", "compacted", "/shop/limits.json", `{"orders": 6}`)
	must.Recover(r, "compact", func(ctx context.Context) error {
		deleted, err := r.client.Delete(ctx, "/shop/doomed")
		if err == nil {
			_, err = r.client.Compact(ctx, deleted.Header.Revision)
		}
		if errors.Is(err, rpctypes.ErrCompacted) {
			return nil // by an earlier attempt whose response was lost
		}
		return err
	})
	signalAll(probes, syscall.SIGCONT)
	awaitAll(probes, "view compacted keys=203 MB=50 stale=false")
	for _, project := range []string{p.golang, p.java} {
		must.Eventually(r, "the cache file", func(context.Context) error {
			if cache, _ := os.ReadFile(filepath.Join(project, "cache")); !strings.Contains(string(cache), "Y29tcGFjdGVk") {
				return must.NotYet("%s has no cache file with \"compacted\"", project)
			}
			return nil
		})
	}

	r.write("/shop/limits.json", `{"orders": "many"}`)
	awaitAll(probes, `"limits.json": `)
	r.killAll()
	awaitAll(probes, "stale=true")
	for _, probe := range probes {
		if output := probe.output(); strings.Contains(output, "HALF") || strings.Count(output, "\norders ") != 2 {
			t.Errorf("%v has seen half a change or a bad value:\n%s", probe.command.Args, output)
		}
		probe.kill()
	}
	probes = p.probes(t, "follow", environment...)
	awaitAll(probes, "view compacted keys=203 MB=50 stale=true\norders 6")
	must.Succeed(t, r.RestartAll())
	awaitAll(probes, "stale=false")
}

func signalAll(programs []*program, signal syscall.Signal) {
	for _, program := range programs {
		must.Succeed(program, program.command.Process.Signal(signal))
	}
}
