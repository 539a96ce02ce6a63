// SPDX-License-Identifier: Apache-2.0

package start

import (
	"context"
	"crypto/rand"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	health "google.golang.org/grpc/health/grpc_health_v1"

	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

func awaitGrpcHealth(s *statefulset.Set, i int, want health.HealthCheckResponse_ServingStatus) {
	s.T.Helper()
	s.Call(i, "gRPC's health is "+want.String(), func(ctx context.Context, client *clientv3.Client) error {
		answer, err := health.NewHealthClient(client.ActiveConnection()).Check(ctx, &health.HealthCheckRequest{})
		if err == nil && answer.Status != want {
			return must.NotYet("it is %v", answer.Status)
		}
		return err
	})
}

func TestAMemberThatFetchesItsStateIsAliveButNotReady(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	value := make([]byte, 1<<20)
	rand.Read(value)
	s.Put(string(value))
	// After a restore, the log alone cannot rebuild the state.
	s.Restore("a", "members")
	s.Flags = []string{"--snapshot-rate-bytes=1000", "--scrub-pause=1s"}
	s.Roll()
	s.Whole()
	awaitGrpcHealth(s, 2, health.HealthCheckResponse_SERVING)
	for _, path := range s.Files("p2.datum/state-*/*.sst") {
		if info, err := os.Stat(path); err == nil && info.Size() > 1<<19 {
			table := must.Return[*os.File](t)(os.OpenFile(path, os.O_WRONLY, 0))
			must.Return[int](t)(table.WriteAt(make([]byte, 64), info.Size()/2))
			must.Succeed(t, table.Close())
		}
	}
	s.Said(2, "snapshot transfer started")
	for path, want := range map[string]bool{
		"/readyz": false, "/readyz?rollout=true": false, "/readyz/serializable_read": false, "/health": false,
		"/livez": true, "/health?serializable=true": true,
	} {
		if s.Passes(2, path) != want {
			t.Errorf("%s passes: %v", path, !want)
		}
	}
	awaitGrpcHealth(s, 2, health.HealthCheckResponse_NOT_SERVING)
	if strings.Contains(s.Pods[2].LogOfThisProcess(), "state restored") {
		t.Fatal("the snapshot was too fast for this test")
	}

	s.Flags = nil
	s.Stop(0, 1)
	s.Start(0, 1)
	s.Whole()
	awaitGrpcHealth(s, 2, health.HealthCheckResponse_SERVING)
}

func TestGrpcHealthFollowsTheQuorum(t *testing.T) {
	s := statefulset.StartNew(t, 2, statefulset.Auto)
	awaitGrpcHealth(s, 0, health.HealthCheckResponse_SERVING)
	s.Stop(1)
	awaitGrpcHealth(s, 0, health.HealthCheckResponse_NOT_SERVING)
	s.Start(1)
	awaitGrpcHealth(s, 0, health.HealthCheckResponse_SERVING)
}
