// SPDX-License-Identifier: Apache-2.0

package start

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
	"datum.dev/tests/start/statefulset"
)

// underWrites writes through all members meanwhile. Afterwards each must have what was acknowledged.
func underWrites(s *statefulset.Set, change func()) {
	s.T.Helper()
	var endpoints, acknowledged []string
	for _, pod := range s.Pods {
		endpoints = append(endpoints, pod.Endpoint())
	}
	client := must.Return[*clientv3.Client](s.T)(launcher.Connect(endpoints...))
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
		s.T.Fatal("no write succeeds")
	}
	change()
	stop()
	<-stopped
	for _, i := range s.All() {
		values := s.Read(i)
		for _, key := range acknowledged {
			if values[key] == "" {
				s.T.Fatalf("p%d lacks %s", i, key)
			}
		}
	}
}

func TestScalingKeepsEveryWriteAndUsesOldDirectories(t *testing.T) {
	s := statefulset.StartNew(t, 1, statefulset.Auto)
	underWrites(s, func() {
		for _, size := range []int{3, 5, 3, 5, 1} {
			s.Scale(size)
		}
	})
	if log := s.Pods[4].Log(); !strings.Contains(log, "older copy deleted") || len(s.Files("*/set-aside-*")) > 0 {
		t.Fatalf("older copies: %q", s.Files("*/set-aside-*"))
	}
}

func TestARestartedVoterRemovesAbsentUnlistedVotersBeforeItIsReady(t *testing.T) {
	s := statefulset.StartNew(t, 5, statefulset.Auto)
	s.Size = 3
	// A kill leaves no time for a goodbye.
	for _, pod := range s.Pods[2:5] {
		must.Succeed(t, pod.Kill9())
	}
	s.Start(2)
	s.Whole()
	s.Stop(1)
	s.Put("with two of three")
	s.Stop(2)
	s.Start(2)
	s.Await(2, "/readyz")
	if voters, _ := s.Count(); voters != 3 {
		t.Fatalf("%d voters, although the absent one is listed", voters)
	}
}

func TestShrinkingIsRefusedIfTheRestWouldHaveNoQuorum(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	s.Stop(1)
	s.Put("has a leader")
	s.Size = 2
	if said, err := s.Shrink(); err == nil || !strings.Contains(said, "only 1 of the 2 voters") {
		t.Fatal(err, said)
	}
	if voters, _ := s.Count(); voters != 3 {
		t.Fatalf("%d voters are left", voters)
	}
}

// shrinkWith returns the output and the exit code.
func shrinkWith(flags []string, variables ...string) (string, int) {
	command := exec.Command(launcher.ServerBinary(), append(flags, "--remove-unlisted-members")...)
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
		"by hand":              {1, []string{statefulset.Auto}},
		"before a restore":     {0, []string{statefulset.Auto, "--restore-id=new"}},
		"hook":                 {0, []string{pods}},
		"hook with ready pods": {1, []string{pods, "--restore-id=old", "--initial-cluster-state=existing"}},
	} {
		t.Run(name, func(t *testing.T) {
			said, code := shrinkWith(append(one.flags, statefulset.New(t, 1).List()))
			if code != one.code || !strings.Contains(said, "no member with data answers") {
				t.Errorf("exit code %d, want %d: %s", code, one.code, said)
			}
		})
	}
}

func TestShrinkingIsRefusedIfItsFlagsDoNotFit(t *testing.T) {
	s := statefulset.StartNew(t, 3, statefulset.Auto)
	all, token := s.List(), "--initial-cluster-token="+s.Home
	s.Size = 2
	for _, slip := range []struct {
		cause string
		flags []string
	}{
		{"another --initial-cluster-token", []string{statefulset.Auto, s.List()}},
		{"matches no member", []string{"--auto-members=https://127.0.0.1:*", token, s.List()}},
		{"differs for p2", []string{"--auto-members=" + s.Pods[0].PeerURL, token, s.List()}},
		{"wrong URL for p2", []string{statefulset.Auto, token, s.List() + ",p2=" + s.Pods[5].PeerURL}},
	} {
		if said, code := shrinkWith(slip.flags); code != 1 || !strings.Contains(said, slip.cause) {
			t.Errorf("exit code %d, want 1 and %q: %s", code, slip.cause, said)
		}
		if said, code := shrinkWith(slip.flags, "ETCD_RESTORE_ID=new"); code != 0 {
			t.Errorf("a restore is blocked: %s", said)
		}
		if voters, _ := s.Count(); voters != 3 {
			t.Fatalf("%s: %d voters are left", slip.cause, voters)
		}
	}
	if said, code := shrinkWith([]string{statefulset.Auto, all}); code != 0 {
		t.Errorf("a change of the token alone is blocked: %s", said)
	}
}

func TestAMemberOutsideOfThePatternsMustBeAddedByHand(t *testing.T) {
	s := statefulset.StartNew(t, 1, "--auto-members=http://*.invalid:2380")
	s.Size = 2
	s.Start(1)
	s.Wait("member add p1", 1)
	s.Ctl("member", "add", "p1", "--peer-urls="+s.Pods[1].PeerURL)
	s.Whole()
}

func TestAReaderJoinsFollowsARestoreAndLeaves(t *testing.T) {
	s := statefulset.StartNew(t, 1, statefulset.Auto)
	s.Put("old")
	must.Succeed(t, s.Pods[5].Launch(s.List(5), "--initial-cluster-state=existing", "--join-as-learner", "--learner-serves"))
	s.Await(5, "/readyz")
	s.Restore("a", "members")
	s.Put("new")
	if value := s.Read(5)["k"]; value != "new" {
		t.Fatalf("the reader has %q", value)
	}
	for _, kept := range [][]int{{5}, {}} {
		said, err := s.Shrink(kept...)
		if voters, learners := s.Count(); err != nil || voters != 1 || learners != len(kept) {
			t.Fatal(voters, learners, err, said)
		}
	}
}
