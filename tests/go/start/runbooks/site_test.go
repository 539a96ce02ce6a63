// SPDX-License-Identifier: Apache-2.0

// Package runbooks does what operators do: the jobs of etcd's manuals, and what a message says.
package runbooks

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// A product is a server with its tools, by the names under which scripts call them.
type product map[string]string

func datum() product {
	ctl := launcher.DatumctlBinary()
	return product{"server": launcher.ServerBinary(), "datumctl": ctl, "etcdctl": ctl, "etcdutl": ctl}
}

func etcd(t *testing.T) product {
	programs := product{}
	for _, name := range []string{"server", "etcdctl", "etcdutl"} {
		programs[name] = must.Return[string](t)(launcher.Stock(name))
	}
	return programs
}

// A host keeps its flags between starts, as a configuration file does.
type host struct {
	*launcher.Member
	flags map[string]string
}

func (h *host) name() string { return h.flags["--name"] }
func (h *host) data() string { return h.flags["--data-dir"] }

func (h *host) set(flags ...string) {
	for _, flag := range flags {
		name, value, hasValue := strings.Cut(flag, "=")
		if !hasValue {
			value = "true"
		}
		h.flags[name] = value
	}
}

func (h *host) line() (line []string) {
	for _, name := range slices.Sorted(maps.Keys(h.flags)) {
		line = append(line, name+"="+h.flags[name])
	}
	return line
}

type site struct {
	*testing.T
	programs product
	home     string
	// All that were made, and those that are meant to be the cluster.
	all, hosts []*host
	// "root:PASSWORD" once authentication is on.
	user string
	keys int
}

func newSite(t *testing.T, programs product, size int, flags ...string) *site {
	s := &site{T: t, programs: programs, home: t.TempDir()}
	must.Succeed(t, os.Mkdir(s.path("bin"), 0o700))
	for name, path := range programs {
		must.Succeed(t, os.Symlink(path, s.path("bin/"+name)))
	}
	for i := range size {
		s.hosts = append(s.hosts, s.newHost(fmt.Sprint("n", i+1), flags...))
	}
	s.relist()
	return s
}

// serving returns a cluster with 20 keys.
func serving(t *testing.T, programs product, size int, flags ...string) *site {
	s := newSite(t, programs, size, flags...)
	s.start(s.hosts...)
	s.write(20)
	s.serves()
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.home, name) }

func (s *site) newHost(name string, flags ...string) *host {
	file := fmt.Sprint(name, "-", len(s.all))
	h := &host{launcher.Program(file, s.programs["server"], s.home, nil, nil), map[string]string{}}
	h.set("--name="+name, "--data-dir="+s.path(file), "--initial-cluster-token="+s.home, "--bcrypt-cost=4")
	h.set(flags...)
	s.readdress(h)
	h.EndWith(s)
	s.all = append(s.all, h)
	return h
}

func (s *site) readdress(h *host) {
	ports := must.Return[[]int](s)(launcher.FreePorts(2))
	h.ClientURL, h.PeerURL = fmt.Sprint("http://127.0.0.1:", ports[0]), fmt.Sprint("http://127.0.0.1:", ports[1])
	h.set("--listen-client-urls="+h.ClientURL, "--advertise-client-urls="+h.ClientURL,
		"--listen-peer-urls="+h.PeerURL, "--initial-advertise-peer-urls="+h.PeerURL)
}

func listOf(hosts ...*host) string {
	var places []string
	for _, h := range hosts {
		places = append(places, h.name()+"="+h.PeerURL)
	}
	return strings.Join(places, ",")
}

func (s *site) set(flags ...string) {
	for _, h := range s.hosts {
		h.set(flags...)
	}
}

func (s *site) relist() { s.set("--initial-cluster=" + listOf(s.hosts...)) }

// start restarts a host that runs.
func (s *site) start(hosts ...*host) {
	s.Helper()
	s.stop(hosts...)
	for _, h := range hosts {
		must.Succeed(s, h.Launch(h.line()...))
	}
}

// A process may end at this moment, such as a member that was removed.
func (s *site) stop(hosts ...*host) {
	for _, h := range hosts {
		if h.Running() {
			_ = h.Stop()
		}
	}
}

func (s *site) kill(hosts ...*host) {
	s.Helper()
	for _, h := range hosts {
		must.Succeed(s, h.Kill9())
	}
}

// lose destroys the hosts' disks.
func (s *site) lose(hosts ...*host) {
	s.Helper()
	for _, h := range hosts {
		if h.Running() {
			s.kill(h)
		}
		must.Succeed(s, os.RemoveAll(h.data()))
	}
}

// try runs a script on a host. $ENDPOINTS are those of the cluster.
func (s *site) try(h *host, script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), must.Patience)
	defer cancel()
	var endpoints []string
	for _, one := range s.hosts {
		endpoints = append(endpoints, one.ClientURL)
	}
	command := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	command.Dir = s.home
	_, password, _ := strings.Cut(s.user, ":")
	command.Stdin = strings.NewReader(password + "\n")
	command.Env = []string{"PATH=" + s.path("bin") + ":" + os.Getenv("PATH"), "TMPDIR=" + s.home,
		"NAME=" + h.name(), "DATA=" + h.data(), "PEER=" + h.PeerURL, "CLIENT=" + h.ClientURL,
		"CLUSTER=" + listOf(s.hosts...), "ENDPOINTS=" + strings.Join(endpoints, ","),
		"ETCDCTL_COMMAND_TIMEOUT=30s"}
	output, err := command.CombinedOutput()
	return string(output), err
}

func (s *site) run(script string, hosts ...*host) (output string) {
	s.Helper()
	for _, h := range hosts {
		said, err := s.try(h, script)
		if err != nil {
			s.Fatalf("on %s: %s: %v\n%s", h.name(), script, err, said)
		}
		output += said
	}
	return output
}

func (s *site) call(h *host, what string, try func(context.Context, *clientv3.Client) error) {
	s.Helper()
	must.Recover(s, what+" on "+h.name(), func(ctx context.Context) error {
		if !h.Running() {
			s.Fatalf("%s: %s has ended", what, h.name())
		}
		// Otherwise the client would pause for a second after its first attempt.
		if !strings.Contains(h.LogOfThisProcess(), "ready to serve client requests") {
			return must.ErrNotYet
		}
		config := clientv3.Config{Endpoints: []string{h.ClientURL}, Context: ctx}
		config.Username, config.Password, _ = strings.Cut(s.user, ":")
		client, err := clientv3.New(config)
		if err != nil {
			return err
		}
		defer client.Close()
		return try(ctx, client)
	})
}

// write adds keys through the first host.
func (s *site) write(count int) {
	s.Helper()
	s.call(s.hosts[0], "writes", func(ctx context.Context, client *clientv3.Client) error {
		for i := range count {
			if _, err := client.Put(ctx, fmt.Sprint("k/", s.keys+i), "value"); err != nil {
				return err
			}
		}
		return nil
	})
	s.keys += count
}

// serves checks that the hosts are one cluster that takes writes, with all keys and no others.
func (s *site) serves() {
	s.Helper()
	clusters := map[uint64]bool{}
	for _, h := range s.hosts {
		var keys *clientv3.GetResponse
		s.call(h, "a write and a read", func(ctx context.Context, client *clientv3.Client) (err error) {
			if _, err = client.Put(ctx, "probe", h.name()); err == nil {
				keys, err = client.Get(ctx, "k/", clientv3.WithPrefix(), clientv3.WithCountOnly())
			}
			return err
		})
		clusters[keys.Header.ClusterId] = true
		if int(keys.Count) != s.keys || len(clusters) > 1 {
			s.Fatalf("%s has %d keys, want %d; clusters: %v", h.name(), keys.Count, s.keys, clusters)
		}
	}
}

func (s *site) turnOnAuthentication() {
	s.Helper()
	s.run(`for words in "user add root:secret" "role add root" "user grant-role root root" "auth enable"; do
		etcdctl --endpoints=$CLIENT $words; done`, s.hosts[0])
	s.user = "root:secret"
}

// save writes backup.db, and then keys that the backup lacks.
func (s *site) save() {
	s.Helper()
	s.run(`etcdctl --endpoints=$CLIENT --user="`+s.user+`" snapshot save backup.db`, s.hosts[0])
	saved := s.keys
	s.write(5)
	s.keys = saved
}
