// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func (p projects) apps(r *rig, mode, cache string, environment ...string) []*program {
	environment = append(environment, "ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint(), "CACHE="+cache, "PASSWORD=old")
	return []*program{run(r, p.golang, "./app "+mode, environment), run(r, p.java, "java -cp 'lib/*:.' App "+mode, environment)}
}

// Each outage changes something that the applications cannot see from afar.
func (p projects) runOutages(t *testing.T) {
	cluster, err := launcher.StartWith(launcher.Options{Members: 1, Binary: os.Getenv(launcher.ServerVariable), TLS: true,
		Flags: []string{"--bcrypt-cost=4"}})
	must.Succeed(t, err)
	t.Cleanup(cluster.Close)
	keys, member, home := cluster.Certificates, cluster.Member(0), t.TempDir()
	r := &rig{TB: t, Cluster: cluster, flags: []string{"--cacert=" + keys.CA, "--cert=" + keys.ClientCertificate, "--key=" + keys.ClientKey}}
	r.ctl("put", "/app/a.yaml", "port: 1")
	r.ctl("snapshot", "save", home+"/backup")
	r.ctl("put", "/app/a.yaml", "port: 2")
	apps := p.apps(r, "follow", home, "CACERT="+keys.CA, "CERT="+keys.ClientCertificate, "KEY="+keys.ClientKey)
	synced := start(t, exec.Command(os.Getenv("DATUMCTL"), append(r.flags, "--endpoints="+member.Endpoint(), "--user=app:old",
		"--command-timeout=3s", "sync", home+"/conf", "--prefix=/app")...))
	all := append(apps, synced)
	have := func(port string) {
		t.Helper()
		awaitAll(apps, "port "+port+"\n")
		synced.await("Switched")
		r.folderHolds(home+"/conf", files{"a.yaml": "port: " + port})
	}
	outage := func(whileDown func(), commands ...[]string) {
		r.killAll()
		awaitAll(apps, "stale=true")
		signalAll(all, syscall.SIGSTOP)
		whileDown()
		must.Succeed(t, r.RestartAll())
		for _, words := range commands {
			r.ctl(words...)
		}
		signalAll(all, syscall.SIGCONT)
	}
	have("2")

	// The cluster has its old id, and the key its old revision and size.
	outage(func() {
		must.Succeed(t, member.Wipe())
		r.ctl("snapshot", "restore", home+"/backup", "--name="+member.Name, "--data-dir="+member.DataDir(),
			"--initial-cluster="+r.InitialCluster(), "--initial-cluster-token="+r.Token(), "--initial-advertise-peer-urls="+member.PeerURL)
	}, []string{"put", "/app/a.yaml", "port: 3"})
	have("3")

	outage(func() {
		renewed := must.Return[*launcher.Certificates](t)(launcher.NewCertificates(filepath.Dir(keys.CA)))
		_, err := renewed.CopyTo(filepath.Dir(member.Certificates.CA))
		must.Succeed(t, err)
	}, []string{"put", "/app/a.yaml", "port: 4"})
	have("4")

	// The outage has made the timeout grow. Once the watch works, it must be the usual one.
	r.ctl("put", "/app/a.yaml", "port: 5")
	have("5")
	must.Succeed(t, member.Pause())
	awaitAll(all, "no answer for 3")
	must.Succeed(t, member.Resume())
	r.ctl("put", "/app/a.yaml", "port: 6")
	have("6")

	outage(func() {}, []string{"user", "add", "root:root"}, []string{"user", "grant-role", "root", "root"},
		[]string{"user", "add", "app:new"}, []string{"auth", "enable"})
	awaitAll(all, "authentication failed")
}

// A load needs more requests than the limit allows at once.
func (p projects) loadUnderALimit(t *testing.T) {
	r := newRig(t, 1)
	r.write("/app/a.yaml", "port: 1")
	apps := p.apps(r, "follow", t.TempDir())
	awaitAll(apps, "port 1\n")
	signalAll(apps, syscall.SIGSTOP)
	r.killAll()
	must.Succeed(t, r.RestartAll())
	r.write("/app/a.yaml", "port: 2")
	r.ctl("limit", "set", "slow", "--prefix=/app/", "--requests=1")
	signalAll(apps, syscall.SIGCONT)
	awaitAll(apps, "port 2\n")
}

func awaitCached(t testing.TB, value string, paths ...string) {
	t.Helper()
	for _, path := range paths {
		must.Happen(t, path+" has "+value, func() bool {
			content, _ := os.ReadFile(path)
			return strings.Contains(string(content), base64.StdEncoding.EncodeToString([]byte(value)))
		})
	}
}

func (p projects) restartOnABadValue(t *testing.T) {
	r := newRig(t, 1)
	home := t.TempDir()
	var apps []*program
	restart := func(mode string) {
		for _, app := range apps {
			app.kill()
		}
		apps = p.apps(r, mode, home)
	}
	r.write("/app/a.yaml", "port: 5")
	restart("follow")
	awaitCached(t, "port: 5", home+"/go", home+"/java")
	r.write("/app/a.yaml", "port: five")

	// Until it binds, the library cannot know that the value is bad.
	began := time.Now()
	restart("late")
	awaitCached(t, "port: five", home+"/go", home+"/java")
	r.awaitApplications("/app/", 2)
	output, err := r.command("apply", folder(t, files{"a.yaml": "port: five"}), "--prefix=/app", "--wait", "--wait-timeout=100ms").CombinedOutput()
	// The libraries wait for a binding only so long, and a busy machine may need more to get here.
	if time.Since(began) < 15*time.Second && (err == nil || !strings.Contains(string(output), "No answer from")) {
		t.Fatalf("%v: %s", err, output)
	}
	shell(t, home, "touch bind")
	awaitAll(apps, "port 5\n")
	awaitCached(t, "port: 5", home+"/go", home+"/java")
	must.Happen(t, "both report the refusal", func() bool { return strings.Count(r.ctl("applications"), "/app/, -, 3, ") == 2 })
	r.killAll()
	restart("follow")
	awaitAll(apps, "port 5\n")
}
