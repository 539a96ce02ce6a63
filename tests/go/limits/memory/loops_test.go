// SPDX-License-Identifier: Apache-2.0

// Package memory runs servers with the threads of a large machine, and the memory of a small one.
package memory

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const patience = 5 * time.Minute

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

func randomValue(size int) string {
	value := make([]byte, size)
	_, _ = rand.Read(value)
	return string(value)
}

// inParallel runs `work` for each number below `count`, and fails the test for each error.
func inParallel(t *testing.T, count int, work func(number int) error) {
	var workers sync.WaitGroup
	for number := range count {
		workers.Go(func() {
			if err := work(number); err != nil {
				t.Errorf("client %d: %v", number, err)
			}
		})
	}
	workers.Wait()
}

// useEverything increments a counter under a lock, and watches that.
func useEverything(ctx context.Context, client *clientv3.Client, own string) error {
	session, err := concurrency.NewSession(client, concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	defer session.Close()
	value := randomValue(40 << 10)
	put, err := client.Put(ctx, own, value, clientv3.WithLease(session.Lease()))
	if err != nil {
		return err
	}
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	if seen := <-client.Watch(watching, own, clientv3.WithRev(put.Header.Revision)); len(seen.Events) == 0 ||
		string(seen.Events[0].Kv.Value) != value {
		return fmt.Errorf("the watch has missed its put: %w", seen.Err())
	}
	if _, err := client.KeepAliveOnce(ctx, session.Lease()); err != nil {
		return err
	}
	if _, err := client.Get(ctx, own, clientv3.WithSerializable()); err != nil {
		return err
	}
	lock := concurrency.NewMutex(session, "lock")
	if err := lock.Lock(ctx); err != nil {
		return err
	}
	read, err := client.Txn(ctx).If(lock.IsOwner()).Then(clientv3.OpGet("count")).Commit()
	if err != nil {
		return err
	}
	_, err = client.Put(ctx, "count", string(read.Responses[0].GetResponseRange().Kvs[0].Value)+"1")
	return err
}

func TestFourLoopsServeAllKindsOfCalls(t *testing.T) {
	const clients, rounds = 12, 8
	cluster := launcher.ForTest(t, 3, "--client-threads=4", "--read-threads=4", "--rocksdb-threads=4",
		"--election-timeout=5000", "--bcrypt-cost=4", "--audit-log=audit", "--metrics=extensive")
	member := cluster.Member(0)
	names, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/comm", member.Pid()))
	must.Succeed(t, err)
	loops := 0
	for _, path := range names {
		if name, _ := os.ReadFile(path); strings.HasPrefix(string(name), "clients ") {
			loops++
		}
	}
	if loops != 4 {
		t.Errorf("there are %d loops", loops)
	}
	ctx := patient(t)
	must.Succeed(t, cluster.TurnOnAuthentication(ctx))
	root, err := cluster.ConnectAs("root", member.Endpoint())
	must.Succeed(t, err)
	defer root.Close()
	_, err = root.Put(ctx, "count", "")
	must.Succeed(t, err)
	inParallel(t, clients, func(number int) error {
		// Connections take the loops in turn. Most go to one member, so they meet there.
		to := cluster.Member(max(number-clients+3, 0))
		for round := range rounds {
			client, err := cluster.ConnectAs("app", to.Endpoint())
			if err != nil {
				return err
			}
			err = useEverything(ctx, client, fmt.Sprint("own/", number))
			client.Close()
			if err != nil {
				return err
			}
			path := []string{"/metrics", "/health", "/v3/kv/range", "/version"}[round%4]
			response, err := http.Post(to.ClientURL+path, "application/json", strings.NewReader(`{"key":"aw=="}`))
			if err != nil {
				return err
			}
			response.Body.Close()
		}
		return nil
	})
	count, err := root.Get(ctx, "count")
	must.Succeed(t, err)
	if got := len(count.Kvs[0].Value); got != clients*rounds {
		t.Errorf("%d of %d increments are there", got, clients*rounds)
	}
	_, err = root.Compact(ctx, count.Header.Revision, clientv3.WithCompactPhysical())
	must.Succeed(t, err)
	for _, member := range cluster.Members {
		if err := member.Stop(); err != nil || strings.Contains(member.Log(), "Sanitizer") {
			t.Errorf("%s: %v\n%s", member.Name, err, member.LogTail(120))
		}
	}
}
