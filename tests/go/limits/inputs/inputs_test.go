// SPDX-License-Identifier: Apache-2.0

// Package inputs sends large, incomplete and unread requests to every method and route of a server.
package inputs

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	mib = 1 << 20
	// --rpc-memory-bytes. The client port and the peer port each have this much.
	budget       = 64 * mib
	answerBudget = 8 * mib
	// For what the requests have stored, for the queues of logs, and for partly used pages.
	otherMemory = 24 * mib
	// By default, jemalloc keeps freed memory for some seconds.
	freeAtOnce = "dirty_decay_ms:0,muzzy_decay_ms:0"
	// Ten times a usual key or value.
	largeText = 10 << 10
	// The limits of the client port, with the default --max-request-bytes.
	messageMax   = 2 * mib
	bodyMax      = 8 * mib
	applyBodyMax = 36 * mib
)

type rig struct {
	member  *launcher.Member
	targets []target
	// A client that must always be served.
	other *clientv3.Client
	// The size of a dense request.
	denseBytes int
}

func newRig(t testing.TB, memoryBytes, denseBytes int) *rig {
	ports, err := launcher.FreePorts(1)
	must.Succeed(t, err)
	metricsURL := fmt.Sprintf("http://127.0.0.1:%d", ports[0])
	member := launcher.ForTest(t, 1, "--log-level=debug", "--bcrypt-cost=4", "--listen-metrics-urls="+metricsURL,
		fmt.Sprint("--rpc-memory-bytes=", memoryBytes), fmt.Sprint("--answer-memory-bytes=", answerBudget),
		"--audit-log="+t.TempDir()+"/audit").Member(0)
	other, err := launcher.Connect(member.Endpoint())
	must.Succeed(t, err)
	t.Cleanup(func() { other.Close() })
	r := &rig{member, targetsOf(t, member, metricsURL), other, denseBytes}
	must.Succeed(t, r.serveOther(t.Context()))
	return r
}

func (r *rig) serveOther(parent context.Context) error {
	ctx, cancel := context.WithTimeout(parent, patience)
	defer cancel()
	if _, err := r.other.Put(ctx, "other", "value"); err != nil {
		return err
	}
	_, err := r.other.Get(ctx, "other")
	return err
}

func number(t testing.TB, pattern string, text []byte) int {
	found := regexp.MustCompile(pattern).FindSubmatch(text)
	if found == nil {
		t.Fatalf("no %s in:\n%.300s", pattern, text)
	}
	value, err := strconv.ParseFloat(string(found[1]), 64)
	must.Succeed(t, err)
	return int(value)
}

func (r *rig) residentBytes(t testing.TB) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.member.Pid()))
	must.Succeed(t, err)
	return number(t, `RssAnon:\s+(\d+)`, status) << 10
}

func (r *rig) countedBytes(t testing.TB) int {
	response, err := http.Get(r.member.ClientURL + "/metrics")
	must.Succeed(t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	must.Succeed(t, err)
	return number(t, `datum_memory_used_bytes\{use="requests"\} (\S+)`, page)
}

// A kind of input. What `send` leaves open stays so until all targets have had their turn.
type kind struct {
	name string
	send func(ctx context.Context, t testing.TB, r *rig, to target)
}

var kinds = []kind{
	{"large", func(ctx context.Context, t testing.TB, r *rig, to target) {
		ctx, leave := context.WithTimeout(ctx, patience)
		defer leave()
		// A text of another size each time, so that no lock has to wait.
		size := largeText + len(to.String())
		for _, body := range [][]byte{to.filled(t, size), to.dense(r.denseBytes)} {
			if waits(to) {
				newSender(ctx, to, mib).leaveUnread(1, body)
				continue
			}
			if status, text := newSender(ctx, to, mib).outcome(t, body, len(body)); strings.Contains(text, "memory") {
				t.Errorf("%v: %d %s", to, status, text)
			}
		}
	}},
	{"past_the_limit", sendPastTheLimit},
	{"incomplete", func(ctx context.Context, _ testing.TB, _ *rig, to target) {
		newSender(ctx, to, mib).leaveIncomplete(2, 800<<10)
		if !to.http1 {
			newSender(ctx, to, mib).leaveIncomplete(20, 40<<10)
		}
	}},
	{"unread", func(ctx context.Context, t testing.TB, _ *rig, to target) {
		requests := 20
		// These have the largest responses for the smallest requests.
		if to.path == "/metrics" {
			requests = 1000
		}
		body := to.filled(t, 2)
		if strings.Contains(to.path, "Reflection") {
			const fileOfKV = "\x22\x0fetcdserverpb.KV"
			body = bytes.Repeat(framed(len(fileOfKV), []byte(fileOfKV)), 2000)
		}
		newSender(ctx, to, 1).leaveUnread(requests, body)
	}},
}

// waits reports whether a valid request may get no response for a long time.
func waits(to target) bool {
	return regexp.MustCompile(`(?i)/(lock|campaign|observe|watch)$`).MatchString(to.path)
}

func sendPastTheLimit(ctx context.Context, t testing.TB, _ *rig, to target) {
	ctx, leave := context.WithTimeout(ctx, patience)
	defer leave()
	const length = 1000 * mib
	body := to.begun(length, 100)
	if !to.grpc && !to.http1 {
		if !to.post {
			// These routes respond without reading the body.
			return
		}
		limit := bodyMax
		switch to.path {
		case "/datum/v1/apply", "/datum/v1/policy/check", "/datum/v1/proposal/propose", "/datum/v1/rollout/start":
			limit = applyBodyMax
		}
		body = to.begun(length, limit+mib)
	}
	response, err := newSender(ctx, to, mib).start(bytes.NewReader(body), length)
	if err != nil {
		t.Fatalf("%v: %v", to, err)
	}
	defer response.Body.Close()
	content, _ := io.ReadAll(response.Body)
	text := string(content) + response.Header.Get("grpc-message") + response.Trailer.Get("grpc-message")
	named := `larger than (max \(\d+ vs. \d+\)|\d+ bytes)`
	if to.path == "/datum.Peer/Messages" {
		// It refuses a stranger before it reads a message.
		named = `cluster`
	}
	if !regexp.MustCompile(named).MatchString(text) {
		t.Errorf("%v: the response does not name the limit: %d %s", to, response.StatusCode, text)
	}
}

func TestEveryMethodAndRouteStaysWithinTheMemory(t *testing.T) {
	t.Setenv("MALLOC_CONF", freeAtOnce)
	r := newRig(t, budget, 100<<10)
	listed := fmt.Sprint(r.targets)
	for _, known := range []string{"/etcdserverpb.KV/Txn on the client", "/datum.Peer/Introduce on the peer",
		"/v3/kv/txn on the client", "/metrics on the metrics", "/console/ on the client",
		"/datum.console.Console/Folder on the client", "/datum/v1/limits/set on the client"} {
		if !strings.Contains(listed, known) {
			t.Fatalf("the targets lack %s: %s", known, listed)
		}
	}
	for _, kind := range kinds {
		for _, ofPeers := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/peers=%t", kind.name, ofPeers), func(t *testing.T) {
				r.checkMemory(t, kind, slices.DeleteFunc(slices.Clone(r.targets), func(to target) bool {
					return (to.port == "peer") != ofPeers
				}))
			})
		}
	}
}

// checkMemory requires that the targets share one budget.
func (r *rig) checkMemory(t *testing.T, kind kind, targets []target) {
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	before, most := r.residentBytes(t), 0
	for _, to := range targets {
		kind.send(ctx, t, r, to)
		if err := r.serveOther(ctx); err != nil {
			t.Fatalf("after %v, another client is not served: %v", to, err)
		}
		most = max(most, r.residentBytes(t)-before)
		if most > budget+answerBudget+otherMemory {
			t.Fatalf("after %v, the server has grown by %d MiB", to, most/mib)
		}
	}
	t.Logf("%d targets; the server has grown by %d MiB at most", len(targets), most/mib)
	leave()
	for end := time.Now().Add(patience); r.countedBytes(t) > mib; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the clients have left, but %d bytes are still counted", r.countedBytes(t))
		}
	}
}

// BenchmarkLongestWait reports the longest time that another client needs for a put and a get.
func BenchmarkLongestWait(b *testing.B) {
	// The default limit, because a smaller one refuses the densest requests before they are decoded.
	r := newRig(b, 1024*mib, messageMax-100)
	// The waits that the machine and its disk cause by themselves.
	nothing := kind{"nothing", func(context.Context, testing.TB, *rig, target) { time.Sleep(100 * time.Millisecond) }}
	for _, kind := range append([]kind{nothing}, kinds...) {
		b.Run(kind.name, func(b *testing.B) {
			var longest time.Duration
			var during target
			for b.Loop() {
				ctx, leave := context.WithCancel(b.Context())
				for _, to := range r.targets {
					if wait := r.longestWait(b, func() { kind.send(ctx, b, r, to) }); wait > longest {
						longest, during = wait, to
					}
				}
				leave()
			}
			b.ReportMetric(float64(longest.Microseconds())/1000, "longest-wait-ms")
			b.Logf("%d targets; the longest wait was during %v", len(r.targets), during)
		})
	}
}

func (r *rig) longestWait(b *testing.B, disturb func()) (longest time.Duration) {
	ctx, stop := context.WithCancel(b.Context())
	var other sync.WaitGroup
	defer other.Wait()
	defer stop()
	other.Go(func() {
		for last := false; !last; time.Sleep(time.Millisecond) {
			last = ctx.Err() != nil
			began := time.Now()
			if err := r.serveOther(b.Context()); err != nil {
				b.Error(err)
				return
			}
			longest = max(longest, time.Since(began))
		}
	})
	disturb()
	return
}
