// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/environment/s3"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// S3 lists this many objects at a time, and Datum uploads parts of this size.
const pageObjects, partBytes = 1000, 8 << 20

// bucketed is a cluster whose encrypted archive is behind a proxy.
type bucketed struct {
	*Archive
	t       *testing.T
	proxy   *s3.Proxy
	cluster *launcher.Cluster
	server  launcher.Gateway
	secrets []string
}

func TestAnArchiveInS3(t *testing.T) {
	t.Parallel()
	store := must.Return[*s3.Server](t)(s3.Start())
	t.Cleanup(store.Close)
	for name, test := range map[string]func(*testing.T, *bucketed){
		"has_more_than_a_page":                testPages,
		"is_whole_after_failed_requests":      testFailedRequests,
		"goes_on_with_new_credentials":        testExpiredCredentials,
		"hangs_and_does_not_stop_members":     testHangingStore,
		"hangs_and_does_not_stop_a_promotion": testForcedPromotion,
		"is_slow_and_a_promotion_waits":       testSlowPromotion,
		"gets_few_requests_while_idle":        testIdleRequests,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newBucketed(t, store))
		})
	}
}

func newBucketed(t *testing.T, store *s3.Server) *bucketed {
	b := &bucketed{Archive: newArchive(t), t: t, proxy: store.Proxy(t)}
	b.URL = b.proxy.URL(t.Name())
	must.Succeed(t, b.Encrypt())
	identity := must.Return[[]byte](t)(os.ReadFile(b.IdentityFile))
	b.secrets = []string{string(regexp.MustCompile(`AGE-SECRET-KEY-\w+`).Find(identity))}
	b.renewCredentials()
	return b
}

func (b *bucketed) renewCredentials() {
	issued := b.proxy.Issue()
	// Without its end, which a log could have escaped.
	b.secrets = append(b.secrets, issued.Secret, strings.TrimRight(issued.Token, "+/="))
	must.Succeed(b.t, b.SetCredentials(issued.Profile("default")))
}

func (b *bucketed) expectNoSecret(where, text string) {
	for _, secret := range b.secrets {
		if strings.Contains(text, secret) {
			b.t.Errorf("%s has the secret %s", where, secret)
		}
	}
}

func (b *bucketed) supervise(cluster *launcher.Cluster) {
	endWithTest(b.t, cluster)
	b.t.Cleanup(func() {
		for _, member := range cluster.Members {
			b.expectNoSecret("the log of "+member.Name, member.Log())
		}
	})
}

func (b *bucketed) start(members int, flags ...string) {
	b.cluster = must.Return[*launcher.Cluster](b.t)(
		b.StartCluster(must.Context(b.t), members, append(flags, calmElections, "--log-level=debug")...))
	b.supervise(b.cluster)
	b.server = GatewayOf(b.cluster.Member(0))
}

func (b *bucketed) startStandby() launcher.Gateway {
	standby := must.Return[*launcher.Member](b.t)(b.LaunchStandby("--log-level=debug"))
	b.supervise(&launcher.Cluster{Members: []*launcher.Member{standby}})
	must.Succeed(b.t, standby.WaitReady(must.Patience))
	return GatewayOf(standby)
}

func (b *bucketed) put(key string, valueBytes int) {
	value := make([]byte, valueBytes)
	_, _ = rand.Read(value)
	call[object](b.t, b.server, "/v3/kv/put", object{"key": []byte(key), "value": value})
}

// expectWhole checks the standby and all commands against the cluster.
func (b *bucketed) expectWhole(standby launcher.Gateway) {
	t := b.t
	b.put("/last", 10)
	want := ask(t, b.server, revisionOf(t, b.server))
	waitFor(t, standby, want.revision)
	want.expectAt(t, "the standby", standby)
	for _, survey := range []func(context.Context) ([]Window, error){b.List, b.Verify} {
		windows := must.Return[[]Window](t)(survey(must.Context(t)))
		if len(windows) != 1 || windows[0].From.Revision != 1 || windows[0].To.Revision != want.revision {
			t.Errorf("want the revisions 1 to %d, got %+v", want.revision, windows)
		}
	}
	expectRestored(t, b.Archive, want, b.Command("restore")...)
}

func testPages(t *testing.T, b *bucketed) {
	var isBeyondPage atomic.Bool
	b.proxy.Set(func(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, fmt.Sprintf("/%012d", pageObjects+20)) {
			isBeyondPage.Store(true)
		}
		server(w, r)
	})
	b.start(1, "--archive-interval=10ms") // more members would read the store as often, and slow it
	for deadline := time.Now().Add(3 * must.Patience); !isBeyondPage.Load(); time.Sleep(5 * time.Millisecond) {
		if b.put("/key", 10); time.Now().After(deadline) {
			t.Fatal("the log has not filled a page")
		}
	}
	b.expectWhole(b.startStandby())
}

// failEachObject gives these faults to the first requests with each method and URL. With one
// count for all, a request could meet a fault at each of its attempts.
func failEachObject(faults ...s3.Fault) s3.Fault {
	var turns sync.Map
	return func(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
		count, _ := turns.LoadOrStore(r.Method+r.URL.String(), new(atomic.Int64))
		if turn := int(count.(*atomic.Int64).Add(1)); turn <= len(faults) {
			faults[turn-1](w, r, server)
		} else {
			server(w, r)
		}
	}
}

func testFailedRequests(t *testing.T, b *bucketed) {
	var hasParts atomic.Bool
	failAnew := func() {
		fail := failEachObject(s3.InTurn(s3.Refuse(http.StatusServiceUnavailable, "SlowDown"), s3.CutRequest), s3.CutResponse)
		b.proxy.Set(func(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
			if r.URL.Query().Get("partNumber") == "2" {
				hasParts.Store(true)
			}
			fail(w, r, server)
		})
	}
	failAnew()
	b.start(3, "--archive-backup-interval=2s")
	for i := range partBytes>>20 + 1 {
		b.put(fmt.Sprint("large", i), 1<<20)
	}
	filled := revisionOf(t, b.server)
	must.Happen(t, "a full backup has the large values", func() bool {
		backups := must.Return[[]Window](t)(b.List(must.Context(t)))[0].Backups
		return backups[len(backups)-1].Revision == filled
	})
	if !hasParts.Load() {
		t.Error("no upload had two parts")
	}
	standby := b.startStandby()
	failAnew() // for the commands, which read the same objects
	b.expectWhole(standby)
}

func testExpiredCredentials(t *testing.T, b *bucketed) {
	b.start(3)
	standby := b.startStandby()
	b.proxy.Expire()
	b.put("/while expired", 10)
	for _, server := range []launcher.Gateway{b.server, standby} {
		must.Happen(t, "the status names the cause", func() bool {
			status := must.Return[Status](t)(StatusOf(must.Context(t), server))
			b.expectNoSecret("the status", status.Error)
			return strings.Contains(status.Error, "ExpiredToken")
		})
	}
	// The proxy's error repeats the token.
	refusal := fmt.Sprint(errorOf(b.List(must.Context(t))))
	if b.expectNoSecret("datumctl's error", refusal); !strings.Contains(refusal, "ExpiredToken") {
		t.Errorf("a list with expired credentials: %s", refusal)
	}
	b.renewCredentials()
	b.expectWhole(standby)
}

func testHangingStore(t *testing.T, b *bucketed) {
	b.start(3)
	lag := func() float64 {
		return must.Return[float64](t)(b.cluster.Member(0).Metric("datum_archive_lag_seconds"))
	}
	b.proxy.Set(s3.Hang)
	must.Happen(t, "the lag grows", func() bool {
		b.put("/while hanging", 10)
		return lag() > 3
	})
	for _, member := range b.cluster.Members {
		must.Succeed(t, member.Stop())
	}
	must.Succeed(t, b.cluster.RestartAll())
	must.Recover(t, "a write after a start without the store", func(ctx context.Context) error {
		return b.server.Call(ctx, "/v3/kv/put", object{"key": []byte("/restarted")}, nil)
	})
	b.proxy.Set(nil)
	must.Happen(t, "the lag ends", func() bool { return lag() == 0 })
	b.expectWhole(b.startStandby())
}
