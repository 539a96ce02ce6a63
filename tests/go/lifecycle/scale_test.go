// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// underWrites writes through all members meanwhile. Afterwards each must have what was acknowledged.
func (s *set) underWrites(change func()) {
	s.t.Helper()
	var endpoints, acknowledged []string
	for _, pod := range s.pods {
		endpoints = append(endpoints, pod.Endpoint())
	}
	client := must.Return[*clientv3.Client](s.t)(launcher.Connect(endpoints...))
	defer client.Close()
	writing, stop := context.WithCancel(context.Background())
	defer stop()
	first, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for ; writing.Err() == nil; time.Sleep(20 * time.Millisecond) {
			key := fmt.Sprint("w", time.Now().UnixNano())
			ctx, cancel := context.WithTimeout(writing, 2*time.Second)
			if _, err := client.Put(ctx, key, "1"); err == nil {
				if acknowledged = append(acknowledged, key); len(acknowledged) == 1 {
					close(first)
				}
			}
			cancel()
		}
	}()
	select {
	case <-first:
	case <-time.After(must.Patience):
		s.t.Fatal("no write succeeds")
	}
	change()
	stop()
	<-stopped
	for _, i := range s.all() {
		values := s.read(i)
		for _, key := range acknowledged {
			if values[key] == "" {
				s.t.Fatalf("p%d lacks %s", i, key)
			}
		}
	}
}

func TestScalingKeepsEveryWriteAndUsesOldDirectories(t *testing.T) {
	s := startSet(t, 1, auto)
	s.underWrites(func() {
		for _, size := range []int{3, 5, 3, 5, 1} {
			s.scale(size)
		}
	})
	if log := s.pods[4].Log(); !strings.Contains(log, "older copy deleted") || len(s.files("*/set-aside-*")) > 0 {
		t.Fatalf("older copies: %q", s.files("*/set-aside-*"))
	}
}

func TestARestartedVoterRemovesAbsentUnlistedVotersBeforeItIsReady(t *testing.T) {
	s := startSet(t, 5, auto)
	s.size = 3
	// A kill leaves no time for a goodbye.
	for _, pod := range s.pods[2:5] {
		must.Succeed(t, pod.Kill9())
	}
	s.start(2)
	s.whole()
	s.stop(1)
	s.put("with two of three")
	s.stop(2)
	s.start(2)
	s.await(2, "/readyz")
	if voters, _ := s.count(); voters != 3 {
		t.Fatalf("%d voters, although the absent one is listed", voters)
	}
}

func TestShrinkingIsRefusedIfTheRestWouldHaveNoQuorum(t *testing.T) {
	s := startSet(t, 3, auto)
	s.stop(1)
	s.put("has a leader")
	s.size = 2
	if said, err := s.shrink(); err == nil || !strings.Contains(said, "only 1 of the 2 voters") {
		t.Fatal(err, said)
	}
	if voters, _ := s.count(); voters != 3 {
		t.Fatalf("%d voters are left", voters)
	}
}

// shrinkWith returns the output and the exit code.
func shrinkWith(flags []string, variables ...string) (string, int) {
	command := exec.Command(os.Getenv("DATUM_SERVER"), append(flags, "--remove-unlisted-members")...)
	command.Env = append(os.Environ(), variables...)
	said, _ := command.CombinedOutput()
	return string(said), command.ProcessState.ExitCode()
}

func TestShrinkingFailsIfNobodyAnswers(t *testing.T) {
	const pods = "--auto-members=http://*.datum-members.shop.svc.cluster.local:2380"
	for name, one := range map[string]struct {
		code  int
		flags []string
	}{
		"by hand":              {1, []string{auto}},
		"before a restore":     {0, []string{auto, "--restore-id=new"}},
		"hook":                 {0, []string{pods}},
		"hook with ready pods": {1, []string{pods, "--restore-id=old", "--initial-cluster-state=existing"}},
	} {
		t.Run(name, func(t *testing.T) {
			said, code := shrinkWith(append(one.flags, newSet(t, 1).list()))
			if code != one.code || !strings.Contains(said, "no member with data answers") {
				t.Errorf("exit code %d, want %d: %s", code, one.code, said)
			}
		})
	}
}

func TestShrinkingIsRefusedIfItsFlagsDoNotFit(t *testing.T) {
	s := startSet(t, 3, auto)
	all, token := s.list(), "--initial-cluster-token="+s.home
	s.size = 2
	for _, slip := range []struct {
		cause string
		flags []string
	}{
		{"another --initial-cluster-token", []string{auto, s.list()}},
		{"matches no member", []string{"--auto-members=https://127.0.0.1:*", token, s.list()}},
		{"differs for p2", []string{"--auto-members=" + s.pods[0].PeerURL, token, s.list()}},
		{"wrong URL for p2", []string{auto, token, s.list() + ",p2=" + s.pods[5].PeerURL}},
	} {
		if said, code := shrinkWith(slip.flags); code != 1 || !strings.Contains(said, slip.cause) {
			t.Errorf("exit code %d, want 1 and %q: %s", code, slip.cause, said)
		}
		if said, code := shrinkWith(slip.flags, "ETCD_RESTORE_ID=new"); code != 0 {
			t.Errorf("a restore is blocked: %s", said)
		}
		if voters, _ := s.count(); voters != 3 {
			t.Fatalf("%s: %d voters are left", slip.cause, voters)
		}
	}
	if said, code := shrinkWith([]string{auto, all}); code != 0 {
		t.Errorf("a change of the token alone is blocked: %s", said)
	}
}

func TestAMemberOutsideOfThePatternsMustBeAddedByHand(t *testing.T) {
	s := startSet(t, 1, "--auto-members=http://*.invalid:2380")
	s.size = 2
	s.start(1)
	s.wait("to add it: etcdctl member add p1", 1)
	s.ctl("member", "add", "p1", "--peer-urls="+s.pods[1].PeerURL)
	s.whole()
}

func TestAReaderJoinsFollowsARestoreAndLeaves(t *testing.T) {
	s := startSet(t, 1, auto)
	s.put("old")
	must.Succeed(t, s.pods[5].Launch(s.list(5), "--initial-cluster-state=existing", "--join-as-learner", "--learner-serves"))
	s.await(5, "/readyz")
	s.restore("a", "members")
	s.put("new")
	if value := s.read(5)["k"]; value != "new" {
		t.Fatalf("the reader has %q", value)
	}
	for _, kept := range [][]int{{5}, {}} {
		said, err := s.shrink(kept...)
		if voters, learners := s.count(); err != nil || voters != 1 || learners != len(kept) {
			t.Fatal(voters, learners, err, said)
		}
	}
}
