// SPDX-License-Identifier: Apache-2.0

package deployments

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
)

// How long requests run between two changes of files.
const rotationPause = 700 * time.Millisecond

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// replace changes a file as tools for certificates do: a reader sees the old or the new one.
func replace(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path+".new", []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}

// clientConfig trusts all these CAs, and shows the certificate that `own` points to.
func clientConfig(t *testing.T, own *atomic.Pointer[tls.Certificate], authorities string) *tls.Config {
	t.Helper()
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM([]byte(authorities)) {
		t.Fatal("no CA")
	}
	return &tls.Config{RootCAs: trusted,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return own.Load(), nil
		}}
}

func loadPair(t *testing.T, certificates *launcher.Certificates) *tls.Certificate {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(certificates.ClientCertificate, certificates.ClientKey)
	if err != nil {
		t.Fatal(err)
	}
	return &pair
}

// Runs requests through new connections to all members, until the test calls the result. No request
// may fail.
func requestsWithoutFailure(t *testing.T, endpoints []string, security *tls.Config) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	var done atomic.Int64
	for _, endpoint := range endpoints {
		all.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, TLS: security})
				if err != nil {
					t.Errorf("%s: %v", endpoint, err)
					return
				}
				for range 20 {
					// A request that has begun may end.
					call, end := context.WithTimeout(context.Background(), patience)
					key := fmt.Sprint(endpoint, i)
					if _, err := client.Put(call, key, "v"); err != nil {
						t.Errorf("%s: put: %v", endpoint, err)
					}
					if _, err := client.Get(call, key); err != nil {
						t.Errorf("%s: get: %v", endpoint, err)
					}
					end()
					done.Add(2)
				}
				_ = client.Close()
			}
		})
	}
	return func() {
		cancel()
		all.Wait()
		t.Logf("%d requests", done.Load())
		if done.Load() < 100 {
			t.Error("too few requests to show anything")
		}
	}
}

// The CA and all certificates are replaced as docs/operations/tls.md says, one member after the
// other, while clients write and read.
func TestCertificatesAndTheirCAAreReplacedUnderLoad(t *testing.T) {
	cluster, err := launcher.StartWith(launcher.Options{Members: 3,
		Binary: os.Getenv(launcher.ServerVariable), TLS: true})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.End(t)
	next, err := launcher.NewCertificates(filepath.Join(t.TempDir(), "next"))
	if err != nil {
		t.Fatal(err)
	}
	both := read(t, cluster.Certificates.CA) + read(t, next.CA)
	var own atomic.Pointer[tls.Certificate]
	own.Store(loadPair(t, cluster.Certificates))
	stop := requestsWithoutFailure(t, cluster.Endpoints(), clientConfig(t, &own, both))

	step := func(change func(files *launcher.Certificates)) {
		for _, member := range cluster.Members {
			change(member.Certificates)
			time.Sleep(rotationPause)
		}
	}
	step(func(files *launcher.Certificates) { replace(t, files.CA, both) })
	step(func(files *launcher.Certificates) {
		replace(t, files.ServerCertificate, read(t, next.ServerCertificate))
		replace(t, files.ServerKey, read(t, next.ServerKey))
	})
	own.Store(loadPair(t, next))
	time.Sleep(rotationPause)
	step(func(files *launcher.Certificates) { replace(t, files.CA, read(t, next.CA)) })
	stop()

	// Members keep their connections. New ones need the new certificates on both sides.
	for _, member := range cluster.Members {
		if err := member.Restart(); err != nil {
			t.Fatal(err)
		}
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: cluster.Endpoints(),
		TLS: clientConfig(t, &own, read(t, next.CA))})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	call, end := context.WithTimeout(t.Context(), patience)
	defer end()
	if _, err := client.Put(call, "after", "v"); err != nil {
		t.Fatal(err)
	}
	old := atomic.Pointer[tls.Certificate]{}
	old.Store(loadPair(t, cluster.Certificates))
	stranger, err := clientv3.New(clientv3.Config{Endpoints: cluster.Endpoints(),
		TLS: clientConfig(t, &old, both)})
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	short, endShort := context.WithTimeout(t.Context(), time.Second)
	defer endShort()
	if _, err := stranger.Get(short, "after"); err == nil {
		t.Error("a client with a certificate of the old CA was served")
	}
}
