// SPDX-License-Identifier: Apache-2.0

// Package statefulset changes a cluster as a StatefulSet does: only by flags and restarts.
package statefulset

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/environment/s3"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const Auto = "--auto-members=http://127.0.0.1:*"

// A Set has places for six members. Their directories outlive them.
type Set struct {
	T      *testing.T
	Home   string
	Pods   []*launcher.Member
	Probes []string
	// The next start of a member lists so many, and has these flags.
	Size  int
	Flags []string
	// The crashes that the test has caused.
	Caused error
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

func New(t *testing.T, size int, flags ...string) *Set {
	t.Helper()
	t.Parallel()
	s := &Set{T: t, Home: t.TempDir(), Size: size}
	ports := must.Return[[]int](t)(launcher.FreePorts(18))
	url := func(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", ports[i]) }
	for i := range 6 {
		name, client, peer, probe := fmt.Sprint("p", i), url(3*i), url(3*i+1), url(3*i+2)
		pod := launcher.Program(name, launcher.ServerBinary(), s.Home, append([]string{
			"--name=" + name, "--data-dir=" + name + ".datum", "--memory-bytes=268435456",
			"--listen-client-urls=" + client, "--advertise-client-urls=" + client,
			"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer,
			"--listen-metrics-urls=" + probe, "--initial-cluster-token=" + s.Home,
		}, flags...), s3.User.Environment())
		pod.ClientURL, pod.PeerURL = client, peer
		s.Pods, s.Probes = append(s.Pods, pod), append(s.Probes, probe)
		pod.EndWith(t)
		t.Cleanup(func() {
			if err := pod.Crashes(); err != nil && err != s.Caused {
				t.Error(err)
			}
			if t.Failed() && pod.Running() {
				t.Logf("the traffic of %s:\n%s", name, peerTraffic(probe))
			}
		})
	}
	return s
}

func StartNew(t *testing.T, size int, flags ...string) *Set {
	t.Helper()
	s := New(t, size, flags...)
	s.Start(s.All()...)
	s.Whole()
	return s
}

func (s *Set) All() []int { return []int{0, 1, 2, 3, 4}[:s.Size:s.Size] }

func (s *Set) List(more ...int) string {
	var places []string
	for _, i := range append(s.All(), more...) {
		places = append(places, s.Pods[i].Name+"="+s.Pods[i].PeerURL)
	}
	return "--initial-cluster=" + strings.Join(places, ",")
}

func (s *Set) Start(pods ...int) {
	s.T.Helper()
	for _, i := range pods {
		must.Succeed(s.T, s.Pods[i].Launch(append([]string{s.List()}, s.Flags...)...))
	}
}

func (s *Set) Stop(pods ...int) {
	s.T.Helper()
	for _, i := range pods {
		if s.Pods[i].Running() {
			// Until then the process has not blocked the signal.
			s.Said(i, "starting")
			must.Succeed(s.T, s.Pods[i].Stop())
		}
	}
}

// Restart stops them all before it starts the first.
func (s *Set) Restart(pods ...int) {
	s.T.Helper()
	s.Stop(pods...)
	s.Start(pods...)
}

func (s *Set) Lose(pods ...int) {
	s.T.Helper()
	s.Stop(pods...)
	for _, i := range pods {
		must.Succeed(s.T, s.Pods[i].Wipe())
	}
}

func (s *Set) Passes(i int, path string) bool {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Get(s.Probes[i] + path)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

func (s *Set) Await(i int, path string) {
	s.T.Helper()
	must.Happen(s.T, fmt.Sprint(path, " of p", i), func() bool { return s.Passes(i, path) })
}

func (s *Set) Said(i int, pattern string) {
	s.T.Helper()
	s.Pods[i].AwaitMatch(s.T, pattern)
}

// Wait checks that the members are alive, say why they wait, and do not become a cluster.
func (s *Set) Wait(why string, pods ...int) {
	s.T.Helper()
	for _, i := range pods {
		s.Said(i, why)
	}
	time.Sleep(2 * time.Second)
	for _, i := range pods {
		if strings.Contains(s.Pods[i].LogOfThisProcess(), "data loaded") || s.Passes(i, "/readyz") || !s.Passes(i, "/livez") {
			s.T.Fatalf("p%d does not wait", i)
		}
	}
}

// Roll restarts the members from the last to the first, each when the one before is ready.
func (s *Set) Roll() {
	s.T.Helper()
	for i := s.Size - 1; i >= 0; i-- {
		s.Stop(i)
		s.Start(i)
		if i > 0 {
			s.Await(i, "/readyz?rollout=true")
		}
	}
}

func (s *Set) Shrink(more ...int) (string, error) {
	said, err := exec.Command(launcher.ServerBinary(), "--remove-unlisted-members", Auto, s.List(more...),
		"--initial-cluster-token="+s.Home).CombinedOutput()
	return string(said), err
}

func (s *Set) Scale(size int) {
	s.T.Helper()
	before := s.Size
	s.Size = size
	if said, err := s.Shrink(); err != nil {
		s.T.Fatal(err, said)
	}
	for i := size; i < before; i++ {
		s.Stop(i)
	}
	for i := before; i < size; i++ {
		s.Start(i)
	}
	s.Whole()
	s.Roll()
	s.Whole()
}

func (s *Set) Order(id, from string, flags ...string) {
	s.Flags = append(flags, "--restore-id="+id, "--restore-from="+from)
}

func (s *Set) Restore(id, from string, flags ...string) {
	s.T.Helper()
	s.Order(id, from, flags...)
	s.Roll()
	s.Whole()
}

// Call repeats its errors, because each test restarts members all the time.
func (s *Set) Call(i int, what string, try func(context.Context, *clientv3.Client) error) {
	s.T.Helper()
	must.Recover(s.T, what, func(ctx context.Context) error {
		client, err := launcher.Connect(s.Pods[i].Endpoint())
		if err != nil {
			return err
		}
		defer client.Close()
		return try(ctx, client)
	})
}

func (s *Set) Count() (voters, learners int) {
	s.T.Helper()
	s.Call(0, "the members", func(ctx context.Context, client *clientv3.Client) error {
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

// Whole waits until the listed members are ready, and checks that they are the voters.
func (s *Set) Whole() {
	s.T.Helper()
	for _, i := range s.All() {
		s.Await(i, "/readyz")
	}
	if voters, _ := s.Count(); voters != s.Size {
		s.T.Fatalf("%d voters, want %d", voters, s.Size)
	}
}

// Put sets the key k through the last member, and returns the revision.
func (s *Set) Put(value string) int64 {
	s.T.Helper()
	return s.Write(s.Size-1, value)
}

func (s *Set) Write(i int, value string) (revision int64) {
	s.T.Helper()
	s.Call(i, "a put", func(ctx context.Context, client *clientv3.Client) error {
		put, err := client.Put(ctx, "k", value)
		if err == nil {
			revision = put.Header.Revision
		}
		return err
	})
	return revision
}

func (s *Set) Read(i int) map[string]string {
	s.T.Helper()
	values := map[string]string{}
	s.Call(i, "a range", func(ctx context.Context, client *clientv3.Client) error {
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

func (s *Set) Has(value string) {
	s.T.Helper()
	for _, i := range s.All() {
		if found := s.Read(i)["k"]; found != value {
			s.T.Fatalf("p%d has %q, want %q", i, found, value)
		}
	}
}

func (s *Set) Run(program string, words ...string) string {
	s.T.Helper()
	command := exec.Command(program, words...)
	command.Dir = s.Home
	said, err := command.CombinedOutput()
	if err != nil {
		s.T.Fatalf("%q: %v: %s", words, err, said)
	}
	return string(said)
}

func (s *Set) Ctl(words ...string) string {
	s.T.Helper()
	ctl := s.Pods[0].Datumctl()
	ctl.Directory = s.Home
	return ctl.Exits(s.T, 0, words...)
}

// Save writes a backup with all writes so far.
func (s *Set) Save(file string, flags ...string) {
	s.T.Helper()
	s.Pods[0].CatchUp(s.T)
	s.Ctl(append([]string{"snapshot", "save", file}, flags...)...)
}

// RestoreByHand replaces the directories of the listed members, as the manual does for a lost quorum.
func (s *Set) RestoreByHand(file string, flags ...string) {
	s.T.Helper()
	s.Lose(s.All()...)
	for _, pod := range s.Pods[:s.Size] {
		s.Ctl(append([]string{"snapshot", "restore", file, "--name=" + pod.Name, "--data-dir=" + pod.DataDir(),
			s.List(), "--initial-advertise-peer-urls=" + pod.PeerURL, "--initial-cluster-token=restored"}, flags...)...)
	}
}

func (s *Set) Files(pattern string) []string {
	return must.Return[[]string](s.T)(filepath.Glob(filepath.Join(s.Home, pattern)))
}

const Yields = "member does not serve reason=OTHER_CLUSTER"

func (s *Set) TakesWrites(i int) bool {
	client, err := launcher.Connect(s.Pods[i].Endpoint())
	if err != nil {
		return false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(s.T.Context(), 3*time.Second)
	defer cancel()
	if _, err = client.Put(ctx, "probe", ""); err != nil {
		_, err = client.RoleAdd(ctx, "probe")
	}
	return err == nil
}

func (s *Set) NumberOf(i int) uint64 {
	return must.Return[uint64](s.T)(strconv.ParseUint(s.IdOf(i), 16, 64))
}

func (s *Set) IdOf(i int) string {
	return regexp.MustCompile(`(\w+), started, ` + s.Pods[i].Name).FindStringSubmatch(s.Ctl("member", "list"))[1]
}

// Grow adds two members to a cluster of one, whose flags stay.
func (s *Set) Grow() {
	s.T.Helper()
	s.Size, s.Flags = 3, nil
	s.Start(1, 2)
	s.Whole()
}

func (s *Set) StartAlone(i int, flags ...string) {
	s.T.Helper()
	pod := s.Pods[i]
	must.Succeed(s.T, pod.Launch(append(flags, "--initial-cluster="+pod.Name+"="+pod.PeerURL)...))
}

func (s *Set) Ended(i int, why string) {
	s.T.Helper()
	s.Said(i, why)
	must.Happen(s.T, "the end", func() bool { return !s.Pods[i].Running() })
	s.Caused = s.Pods[i].Crashes()
}

const Backups = "--backup-dir=backups"

// BackedUp waits for a backup that has begun after this call.
func (s *Set) BackedUp(i int) {
	s.T.Helper()
	count := func() int { return strings.Count(s.Pods[i].Log(), "backup written") }
	before := count()
	must.Happen(s.T, "two backups", func() bool { return count() >= before+2 })
}

func (s *Set) Kill(pods ...int) {
	s.T.Helper()
	for _, i := range pods {
		must.Succeed(s.T, s.Pods[i].Kill9())
	}
}

func (s *Set) Fingerprint() string {
	return s.Run("sh", "-c", "find p2.datum | sort; find p2.datum -type f | sort | xargs -r cksum")
}

type Copy struct {
	Path, History, Time string
	Ancestors           []string
	Revision, Term      int64
	Newest              bool
}

func (s *Set) Inspect(directories ...string) []Copy {
	s.T.Helper()
	var found struct{ Copies []Copy }
	must.Succeed(s.T, json.Unmarshal([]byte(s.Ctl(append([]string{"inspect", "-w", "json"}, directories...)...)), &found))
	return found.Copies
}
