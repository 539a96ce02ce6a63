// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"crypto/rand"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	health "google.golang.org/grpc/health/grpc_health_v1"

	"datum.dev/tests/must"
)

func (s *set) awaitGrpcHealth(i int, want health.HealthCheckResponse_ServingStatus) {
	s.t.Helper()
	s.call(i, "gRPC's health is "+want.String(), func(ctx context.Context, client *clientv3.Client) error {
		answer, err := health.NewHealthClient(client.ActiveConnection()).Check(ctx, &health.HealthCheckRequest{})
		if err == nil && answer.Status != want {
			return must.NotYet("it is %v", answer.Status)
		}
		return err
	})
}

func TestAMemberThatFetchesItsStateIsAliveButNotReady(t *testing.T) {
	s := startSet(t, 3, auto)
	value := make([]byte, 1<<20)
	rand.Read(value)
	s.put(string(value))
	// After a restore, the log alone cannot rebuild the state.
	s.restore("a", "members")
	s.flags = []string{"--snapshot-rate-bytes=1000", "--scrub-pause=1s"}
	s.roll()
	s.whole()
	s.awaitGrpcHealth(2, health.HealthCheckResponse_SERVING)
	for _, path := range s.files("p2.datum/state-*/*.sst") {
		if info, err := os.Stat(path); err == nil && info.Size() > 1<<19 {
			table := must.Return[*os.File](t)(os.OpenFile(path, os.O_WRONLY, 0))
			must.Return[int](t)(table.WriteAt(make([]byte, 64), info.Size()/2))
			must.Succeed(t, table.Close())
		}
	}
	s.said(2, "snapshot transfer started")
	for path, want := range map[string]bool{
		"/readyz": false, "/readyz?rollout=true": false, "/readyz/serializable_read": false, "/health": false,
		"/livez": true, "/health?serializable=true": true,
	} {
		if s.passes(2, path) != want {
			t.Errorf("%s passes: %v", path, !want)
		}
	}
	s.awaitGrpcHealth(2, health.HealthCheckResponse_NOT_SERVING)
	if strings.Contains(s.pods[2].LogOfThisProcess(), "state restored") {
		t.Fatal("the snapshot was too fast for this test")
	}

	s.flags = nil
	s.stop(0, 1)
	s.start(0, 1)
	s.whole()
	s.awaitGrpcHealth(2, health.HealthCheckResponse_SERVING)
}

func TestGrpcHealthFollowsTheQuorum(t *testing.T) {
	s := startSet(t, 2, auto)
	s.awaitGrpcHealth(0, health.HealthCheckResponse_SERVING)
	s.stop(1)
	s.awaitGrpcHealth(0, health.HealthCheckResponse_NOT_SERVING)
	s.start(1)
	s.awaitGrpcHealth(0, health.HealthCheckResponse_SERVING)
}
