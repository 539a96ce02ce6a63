// SPDX-License-Identifier: Apache-2.0

// Package lifecycle changes a cluster as a StatefulSet does: only by flags and restarts.
package lifecycle

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/s3"
)

const auto = "--auto-members=http://127.0.0.1:*"

// A set has places for six members. Their directories outlive them.
type set struct {
	t      *testing.T
	home   string
	pods   []*launcher.Member
	probes []string
	// The next start of a member lists so many, and has these flags.
	size  int
	flags []string
	// The crashes that the test has caused.
	caused error
}

// peerTraffic shows on which side the messages between connected members get lost.
func peerTraffic(probe string) string {
	answer, err := (&http.Client{Timeout: 5 * time.Second}).Get(probe + "/metrics")
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	page, _ := io.ReadAll(answer.Body)
	return strings.Join(regexp.MustCompile(`(?m)^etcd_network_peer_\w+_total.*`).FindAllString(string(page), -1), "\n")
}

func newSet(t *testing.T, size int, flags ...string) *set {
	t.Helper()
	t.Parallel()
	s := &set{t: t, home: t.TempDir(), size: size}
	ports := must.Return[[]int](t)(launcher.FreePorts(18))
	url := func(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", ports[i]) }
	for i := range 6 {
		name, client, peer, probe := fmt.Sprint("p", i), url(3*i), url(3*i+1), url(3*i+2)
		pod := launcher.Program(name, os.Getenv("DATUM_SERVER"), s.home, append([]string{
			"--name=" + name, "--data-dir=" + name + ".datum", "--memory-bytes=268435456",
			"--listen-client-urls=" + client, "--advertise-client-urls=" + client,
			"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer,
			"--listen-metrics-urls=" + probe, "--initial-cluster-token=" + s.home,
		}, flags...), s3.User.Environment())
		pod.ClientURL, pod.PeerURL = client, peer
		s.pods, s.probes = append(s.pods, pod), append(s.probes, probe)
		t.Cleanup(func() {
			if pod.Running() {
				if t.Failed() {
					t.Logf("the traffic of %s:\n%s", name, peerTraffic(probe))
				}
				must.Succeed(t, pod.Kill9())
			}
			if err := pod.Crashes(); err != nil && err != s.caused {
				t.Error(err)
			}
			if t.Failed() && len(s.files(name+".log")) > 0 {
				t.Logf("the log of %s:\n%s", name, pod.LogTail(25))
			}
		})
	}
	return s
}

func startSet(t *testing.T, size int, flags ...string) *set {
	t.Helper()
	s := newSet(t, size, flags...)
	s.start(s.all()...)
	s.whole()
	return s
}

func (s *set) all() []int { return []int{0, 1, 2, 3, 4}[:s.size:s.size] }

func (s *set) list(more ...int) string {
	var places []string
	for _, i := range append(s.all(), more...) {
		places = append(places, s.pods[i].Name+"="+s.pods[i].PeerURL)
	}
	return "--initial-cluster=" + strings.Join(places, ",")
}

func (s *set) start(pods ...int) {
	s.t.Helper()
	for _, i := range pods {
		must.Succeed(s.t, s.pods[i].Launch(append([]string{s.list()}, s.flags...)...))
	}
}

func (s *set) stop(pods ...int) {
	s.t.Helper()
	for _, i := range pods {
		if s.pods[i].Running() {
			// Until then the process has not blocked the signal.
			s.said(i, "starting")
			must.Succeed(s.t, s.pods[i].Stop())
		}
	}
}

// restart stops them all before it starts the first.
func (s *set) restart(pods ...int) {
	s.t.Helper()
	s.stop(pods...)
	s.start(pods...)
}

func (s *set) lose(pods ...int) {
	s.t.Helper()
	s.stop(pods...)
	for _, i := range pods {
		must.Succeed(s.t, s.pods[i].Wipe())
	}
}

func (s *set) passes(i int, path string) bool {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Get(s.probes[i] + path)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

func (s *set) await(i int, path string) {
	s.t.Helper()
	must.Happen(s.t, fmt.Sprint(path, " of p", i), func() bool { return s.passes(i, path) })
}

func (s *set) said(i int, pattern string) {
	s.t.Helper()
	line := regexp.MustCompile(pattern)
	must.Happen(s.t, fmt.Sprintf("p%d logs %s", i, pattern), func() bool { return line.MatchString(s.pods[i].LogOfThisProcess()) })
}

// wait checks that the members are alive, say why they wait, and do not become a cluster.
func (s *set) wait(why string, pods ...int) {
	s.t.Helper()
	for _, i := range pods {
		s.said(i, why)
	}
	time.Sleep(2 * time.Second)
	for _, i := range pods {
		if strings.Contains(s.pods[i].LogOfThisProcess(), "data loaded") || s.passes(i, "/readyz") || !s.passes(i, "/livez") {
			s.t.Fatalf("p%d does not wait", i)
		}
	}
}

// roll restarts the members from the last to the first, each when the one before is ready.
func (s *set) roll() {
	s.t.Helper()
	for i := s.size - 1; i >= 0; i-- {
		s.stop(i)
		s.start(i)
		if i > 0 {
			s.await(i, "/readyz?rollout=true")
		}
	}
}

func (s *set) shrink(more ...int) (string, error) {
	said, err := exec.Command(os.Getenv("DATUM_SERVER"), "--remove-unlisted-members", auto, s.list(more...),
		"--initial-cluster-token="+s.home).CombinedOutput()
	return string(said), err
}

func (s *set) scale(size int) {
	s.t.Helper()
	before := s.size
	s.size = size
	if said, err := s.shrink(); err != nil {
		s.t.Fatal(err, said)
	}
	for i := size; i < before; i++ {
		s.stop(i)
	}
	for i := before; i < size; i++ {
		s.start(i)
	}
	s.whole()
	s.roll()
	s.whole()
}

func (s *set) order(id, from string, flags ...string) {
	s.flags = append(flags, "--restore-id="+id, "--restore-from="+from)
}

func (s *set) restore(id, from string, flags ...string) {
	s.t.Helper()
	s.order(id, from, flags...)
	s.roll()
	s.whole()
}

// call repeats its errors, because each test restarts members all the time.
func (s *set) call(i int, what string, try func(context.Context, *clientv3.Client) error) {
	s.t.Helper()
	must.Recover(s.t, what, func(ctx context.Context) error {
		client, err := launcher.Connect(s.pods[i].Endpoint())
		if err != nil {
			return err
		}
		defer client.Close()
		return try(ctx, client)
	})
}

func (s *set) count() (voters, learners int) {
	s.t.Helper()
	s.call(0, "the members", func(ctx context.Context, client *clientv3.Client) error {
		list, err := client.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, member := range list.Members {
			if member.IsLearner {
				learners++
			}
		}
		voters = len(list.Members) - learners
		return nil
	})
	return voters, learners
}

// whole waits until the listed members are ready, and checks that they are the voters.
func (s *set) whole() {
	s.t.Helper()
	for _, i := range s.all() {
		s.await(i, "/readyz")
	}
	if voters, _ := s.count(); voters != s.size {
		s.t.Fatalf("%d voters, want %d", voters, s.size)
	}
}

// put sets the key k through the last member, and returns the revision.
func (s *set) put(value string) int64 {
	s.t.Helper()
	return s.write(s.size-1, value)
}

func (s *set) write(i int, value string) (revision int64) {
	s.t.Helper()
	s.call(i, "a put", func(ctx context.Context, client *clientv3.Client) error {
		put, err := client.Put(ctx, "k", value)
		if err == nil {
			revision = put.Header.Revision
		}
		return err
	})
	return revision
}

func (s *set) read(i int) map[string]string {
	s.t.Helper()
	values := map[string]string{}
	s.call(i, "a range", func(ctx context.Context, client *clientv3.Client) error {
		all, err := client.Get(ctx, "", clientv3.WithPrefix())
		if err != nil {
			return err
		}
		for _, kv := range all.Kvs {
			values[string(kv.Key)] = string(kv.Value)
		}
		return nil
	})
	return values
}

func (s *set) has(value string) {
	s.t.Helper()
	for _, i := range s.all() {
		if found := s.read(i)["k"]; found != value {
			s.t.Fatalf("p%d has %q, want %q", i, found, value)
		}
	}
}

func (s *set) run(program string, words ...string) string {
	s.t.Helper()
	command := exec.Command(program, words...)
	command.Dir = s.home
	said, err := command.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%q: %v: %s", words, err, said)
	}
	return string(said)
}

func (s *set) ctl(words ...string) string {
	s.t.Helper()
	return s.run(os.Getenv("DATUMCTL"), append(words, "--endpoints="+s.pods[0].Endpoint(),
		"--command-timeout=1m", "--dial-timeout=20s")...)
}

// restoreByHand replaces the directories of the listed members, as the manual does for a lost quorum.
func (s *set) restoreByHand(file string, flags ...string) {
	s.t.Helper()
	s.lose(s.all()...)
	for _, pod := range s.pods[:s.size] {
		s.ctl(append([]string{"snapshot", "restore", file, "--name=" + pod.Name, "--data-dir=" + pod.DataDir(),
			s.list(), "--initial-advertise-peer-urls=" + pod.PeerURL, "--initial-cluster-token=restored"}, flags...)...)
	}
}

func (s *set) files(pattern string) []string {
	return must.Return[[]string](s.t)(filepath.Glob(filepath.Join(s.home, pattern)))
}
