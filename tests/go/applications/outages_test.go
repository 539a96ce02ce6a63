// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"path/filepath"
	"syscall"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func startApps(r *rig.Rig, mode, cache string, environment ...string) []*rig.Program {
	environment = append(environment, "ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint(), "CACHE="+cache, "PASSWORD=old")
	return []*rig.Program{rig.Run(r, goProject(r), "./app "+mode, environment), rig.Run(r, javaProject(r), "java -cp 'lib/*:classes' App "+mode, environment)}
}

// Each outage changes something that the applications cannot see from afar.
func TestLibrariesAndSyncNoticeWhatAnOutageHasChanged(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTestWith(t, launcher.Options{Members: 1, TLS: true, Flags: []string{"--bcrypt-cost=4"}})
	keys, member, home := cluster.Certificates, cluster.Member(0), t.TempDir()
	r := &rig.Rig{TB: t, Cluster: cluster, Flags: []string{"--cacert=" + keys.CA, "--cert=" + keys.ClientCertificate, "--key=" + keys.ClientKey}}
	r.Ctl("put", "/app/a.yaml", "port: 1")
	r.Ctl("snapshot", "save", home+"/backup")
	r.Ctl("put", "/app/a.yaml", "port: 2")
	apps := startApps(r, "follow", home, "CACERT="+keys.CA, "CERT="+keys.ClientCertificate, "KEY="+keys.ClientKey)
	synced := rig.Start(t, r.Command("--user=app:old", "--command-timeout=3s", "sync", home+"/conf", "--prefix=/app"))
	all := append(apps, synced)
	have := func(port string) {
		t.Helper()
		rig.AwaitAll(apps, "port "+port+"\n")
		synced.Await("Switched")
		r.FolderHolds(home+"/conf", rig.Files{"a.yaml": "port: " + port})
	}
	outage := func(whileDown func(), commands ...[]string) {
		r.KillAll()
		rig.AwaitAll(apps, "stale=true")
		rig.SignalAll(all, syscall.SIGSTOP)
		whileDown()
		must.Succeed(t, r.RestartAll())
		for _, words := range commands {
			r.Ctl(words...)
		}
		rig.SignalAll(all, syscall.SIGCONT)
	}
	have("2")

	// The cluster has its old id, and the key its old revision and size.
	outage(func() {
		must.Succeed(t, member.Wipe())
		r.Ctl("snapshot", "restore", home+"/backup", "--name="+member.Name, "--data-dir="+member.DataDir(),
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
	r.Ctl("put", "/app/a.yaml", "port: 5")
	have("5")
	must.Succeed(t, member.Pause())
	rig.AwaitAll(all, "no answer for 3")
	must.Succeed(t, member.Resume())
	r.Ctl("put", "/app/a.yaml", "port: 6")
	have("6")

	outage(func() {}, []string{"user", "add", "root:root"}, []string{"user", "grant-role", "root", "root"},
		[]string{"user", "add", "app:new"}, []string{"auth", "enable"})
	rig.AwaitAll(all, "authentication failed")
}

// A load needs more requests than the limit allows at once.
func TestLibrariesFinishALoadUnderALimitOfRequests(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/app/a.yaml", "port: 1")
	apps := startApps(r, "follow", t.TempDir())
	rig.AwaitAll(apps, "port 1\n")
	rig.SignalAll(apps, syscall.SIGSTOP)
	r.KillAll()
	must.Succeed(t, r.RestartAll())
	r.Write("/app/a.yaml", "port: 2")
	r.Ctl("limit", "set", "slow", "--prefix=/app/", "--requests=1")
	rig.SignalAll(apps, syscall.SIGCONT)
	rig.AwaitAll(apps, "port 2\n")
}
