// SPDX-License-Identifier: Apache-2.0

package watch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"datum.dev/tests/launcher"
	"datum.dev/tests/linearizability"
	"datum.dev/tests/must"
)

func withLearners(t *testing.T, voters, learners int) *launcher.Cluster {
	cluster := launcher.ForTest(t, voters, smallBuffers, "--max-learners=16", "--learner-serves", fmt.Sprint("--memory-bytes=", 256<<20))
	for range learners {
		learner, err := cluster.AddLearner(t.Context(), launcher.Place{})
		must.Succeed(t, err)
		must.Succeed(t, learner.Restart())
	}
	return cluster
}

func clientOf(t *testing.T, member *launcher.Member) *clientv3.Client {
	client, err := member.Connect()
	must.Succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func TestThreeVotersAndSixServingLearnersUnderKills(t *testing.T) {
	cluster := withLearners(t, 3, 6)
	recorder := linearizability.NewRecorder()
	var clients sync.WaitGroup
	// These writes must end before those of the check, whose history has the keys that begin with k.
	end := time.Now().Add(duration() - 3*time.Second)
	for i, member := range cluster.Members {
		client := recorder.Client(i, clientOf(t, member), 1, time.Second)
		clients.Go(func() {
			answered := 0
			for ; time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
				if client.Step(t.Context(), []string{"ka", "kb", "kc", "kd"}).Outcome == linearizability.Ok {
					answered++
				}
			}
			if answered < 20 {
				t.Errorf("%s has answered only %d calls", member.Name, answered)
			}
		})
	}
	r := check(t, cluster, duration(), true)
	clients.Wait()
	for _, offence := range r.offences {
		t.Error(offence)
	}
	history := recorder.Take()
	t.Logf("%d operations", len(history))
	if verdict := linearizability.Check(history, must.Patience); !verdict.Good() {
		t.Errorf("%+v", verdict)
	}
}

func TestAServingLearnerIsReadyAndHoldsLocksAmongFifteenDeadOnes(t *testing.T) {
	cluster := withLearners(t, 1, 1)
	learner := cluster.Member(1)
	for range 15 {
		must.Return[*launcher.Member](t)(cluster.AddLearner(t.Context(), launcher.Place{}))
	}
	if _, err := cluster.AddLearner(t.Context(), launcher.Place{}); !errors.Is(err, rpctypes.ErrTooManyLearners) {
		t.Errorf("the 17th learner: %v", err)
	}
	ready := must.Return[*http.Response](t)(http.Get(learner.ClientURL + "/readyz"))
	if ready.Body.Close(); ready.StatusCode != http.StatusOK {
		t.Errorf("/readyz: %s", ready.Status)
	}
	session := must.Return[*concurrency.Session](t)(concurrency.NewSession(clientOf(t, learner)))
	must.Succeed(t, concurrency.NewMutex(session, "/lock").Lock(t.Context()))
	_, err := session.Client().KeepAliveOnce(t.Context(), session.Lease())
	must.Succeed(t, errors.Join(err, session.Close()))
}

func TestAVoterThatAvoidsLeadershipPassesOnWhatOnlyItHas(t *testing.T) {
	cluster := launcher.ForTest(t, 3)
	first, second, third := cluster.Member(0), cluster.Member(1), cluster.Member(2)
	must.Succeed(t, third.Restart("--avoid-leadership"))
	must.Succeed(t, second.Kill9())
	client := clientOf(t, third)
	must.Recover(t, "a put", func(ctx context.Context) error {
		_, err := client.Put(ctx, "key", "value")
		return err
	})
	must.Succeed(t, first.Kill9())
	must.Succeed(t, second.Restart())
	must.Recover(t, "the hand-over", func(ctx context.Context) error {
		if leader, _ := cluster.Leader(ctx); leader != second {
			return must.ErrNotYet
		}
		got, err := client.Get(ctx, "key")
		if err == nil && got.Count != 1 {
			t.Error("the put is lost")
		}
		return err
	})
}
