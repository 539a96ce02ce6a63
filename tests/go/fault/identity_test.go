// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Two of three members lose their directories while the third one is paused. They are a quorum of
// the initial members, but must not form a new cluster. The first one has exchanged messages with
// the old cluster, and remembers this after a restart.
func TestTwoWipedMembersDoNotFormANewCluster(t *testing.T) {
	t.Parallel()
	d := startDamaged(t)
	d.put(20)
	survivor, first, second := d.Member(0), d.Member(1), d.Member(2)
	must.Succeed(d.t, first.Kill9())
	must.Succeed(d.t, second.Kill9())
	must.Succeed(d.t, first.Wipe())
	must.Succeed(d.t, first.Launch())
	// The log has the exact commands to run when there is a leader.
	d.said(first, `waiting to join.*reason=NO_QUORUM`)
	must.Succeed(d.t, survivor.Pause())
	must.Succeed(d.t, first.Kill9())
	must.Succeed(d.t, first.Launch())
	must.Succeed(d.t, second.Wipe())
	must.Succeed(d.t, second.Launch())
	d.said(second, `has reached a cluster that has data`)
	time.Sleep(3 * time.Second)
	for _, wiped := range []string{first.LogOfThisProcess(), second.LogOfThisProcess()} {
		if strings.Contains(wiped, "data loaded") {
			t.Fatalf("a second cluster was formed:\n%s", wiped)
		}
	}
	must.Succeed(d.t, survivor.Resume())
	d.said(second, `has no leader`)
}

// The members of a cluster are stopped in turn. Each restarts with an empty directory and another
// token while the next one still runs. They form a new cluster on the old addresses.
func TestANewClusterFormsOnTheAddressesOfAnOldOne(t *testing.T) {
	t.Parallel()
	d := startDamaged(t)
	d.put(20)
	for i := 0; i < 3; i++ {
		must.Succeed(d.t, d.Member(i).Stop())
		must.Succeed(d.t, d.Member(i).Wipe())
		must.Succeed(d.t, d.Member(i).Launch("--initial-cluster-token=another"))
		if i == 0 {
			d.said(d.Member(i), `another cluster ignored`)
		}
	}
	for i := 0; i < 3; i++ {
		must.Succeed(d.t, d.Member(i).WaitReady(must.Patience))
	}
	client, err := launcher.Connect(d.Member(0).Endpoint())
	must.Succeed(d.t, err)
	defer client.Close()
	all, err := client.Get(must.Context(t), "", clientv3.WithPrefix())
	must.Succeed(d.t, err)
	if all.Count != 0 {
		t.Fatalf("%d keys of the old cluster are in the new one", all.Count)
	}
}

// An operator restores an older copy of a member's directory, so the member has lost acknowledged
// entries. It reports this and ends. After the next start it catches up before it votes. If the
// member was started only once since the copy, the copy and the original have the same boot count.
func TestAnOlderCopyOfADirectoryIsDetected(t *testing.T) {
	t.Parallel()
	for name, starts := range map[string]int{"StartedOnceSince": 1, "StartedTwiceSince": 2} {
		t.Run(name, func(t *testing.T) { olderCopyIsFoundOut(t, starts) })
	}
}

func olderCopyIsFoundOut(t *testing.T, starts int) {
	d := startDamaged(t)
	d.put(20)
	member := d.follower()
	older := filepath.Join(d.Home(), "older")
	must.Succeed(d.t, member.Stop())
	must.Succeed(d.t, os.CopyFS(older, os.DirFS(member.DataDir())))
	for i := 0; i < starts; i++ {
		must.Succeed(d.t, member.Restart())
		d.put(10)
		must.Succeed(d.t, member.Stop())
	}
	must.Succeed(d.t, member.Wipe())
	must.Succeed(d.t, os.Rename(older, member.DataDir()))
	must.Succeed(d.t, member.Launch())
	must.Succeed(d.t, member.WaitEnd(must.Patience))
	d.said(member, `is an older copy`)
	must.Succeed(d.t, member.Restart())
	d.said(member, `abstaining=true`)
	d.put(10)
	d.whole()
	d.said(member, `acknowledged entries complete`)
}

// wipedBeforeItVotes kills and wipes a member during its start, and repeats this until the member
// was killed before its promotion. The member then restarts with an empty directory, and must
// become a voter.
func (d *damaged) wipedBeforeItVotes(rig *Rig, member *launcher.Member) {
	d.t.Helper()
	for round := 0; round < 10; round++ {
		must.Succeed(d.t, member.Wipe())
		must.Succeed(d.t, member.Launch())
		d.said(member, `data loaded`)
		must.Succeed(d.t, member.Kill9())
		registered, err := rig.Registered(must.Context(d.t), member)
		must.Succeed(d.t, err)
		if catchesUp(registered) {
			must.Succeed(d.t, member.Wipe())
			must.Succeed(d.t, member.Restart())
			must.Succeed(d.t, rig.WaitVoters(must.Context(d.t), d.Members))
			d.whole()
			return
		}
	}
	d.t.Fatalf("%s was always promoted before it was killed", member.Name)
}

// A member loses its directory again before it votes.
func TestAMemberWipedTwiceVotesInTheEnd(t *testing.T) {
	t.Parallel()
	d := startDamaged(t)
	rig := &Rig{Cluster: d.Cluster}
	d.put(20)
	member := d.follower()
	must.Succeed(d.t, member.Kill9())
	d.wipedBeforeItVotes(rig, member)
}

// addAndLoseTheResponse does what a busy machine does: the call times out although it took effect.
func addAndLoseTheResponse(client *clientv3.Client, ctx context.Context,
	urls []string) (*clientv3.MemberAddResponse, error) {
	if _, err := client.MemberAdd(ctx, urls); err != nil {
		return nil, err
	}
	return nil, context.DeadlineExceeded
}

// A member is added as a voter, and loses its directory before it has ever voted.
func TestAMemberWipedBeforeItVotesVotesInTheEnd(t *testing.T) {
	t.Parallel()
	d := startDamaged(t)
	rig := &Rig{Cluster: d.Cluster}
	d.put(20)
	member, err := d.Extend(launcher.Place{})
	must.Succeed(d.t, err)
	must.Succeed(d.t, addMember(must.Context(t), rig, member, addAndLoseTheResponse))
	d.wipedBeforeItVotes(rig, member)
}

// SIGTERM under load must always end the process with exit code 0. Stop checks that.
func TestSigtermEndsTheProcessCleanly(t *testing.T) {
	t.Parallel()
	d := startDamaged(t)
	load, err := StartLoad(d.Cluster, 4, 5*time.Millisecond)
	must.Succeed(d.t, err)
	defer load.Stop()
	rounds := must.Repetitions(6, 9)
	for round := range rounds {
		member := d.Member(round % 3)
		if round < rounds-3 {
			time.Sleep(300 * time.Millisecond)
		}
		must.Succeed(d.t, member.Stop())
		must.Succeed(d.t, member.Restart())
	}
}

// A client waits for a leader transfer to a member that is down.
func TestSigtermEndsTheProcessDuringAFailingTransfer(t *testing.T) {
	t.Parallel()
	d := startDamaged(t)
	d.put(1)
	leader, err := d.Leader(must.Context(t))
	must.Succeed(d.t, err)
	dead := d.follower()
	client, err := launcher.Connect(leader.Endpoint())
	must.Succeed(d.t, err)
	defer client.Close()
	status, err := client.Status(must.Context(t), dead.Endpoint())
	must.Succeed(d.t, err)
	must.Succeed(d.t, dead.Kill9())
	asked := make(chan error, 1)
	asking, giveUp := context.WithCancel(must.Context(t))
	defer giveUp()
	go func() {
		_, err := client.MoveLeader(asking, status.Header.MemberId)
		asked <- err
	}()
	time.Sleep(100 * time.Millisecond)
	began := time.Now()
	must.Succeed(d.t, leader.Stop())
	giveUp() // the client would retry until its deadline
	t.Logf("the process ended after %v, and the client got %v",
		time.Since(began).Round(time.Millisecond), <-asked)
}

// Clients see a new member as a voter from the start, although it is still catching up.
func TestClientsSeeANewVoterAsAVoterWhileItCatchesUp(t *testing.T) {
	t.Parallel()
	d := startDamaged(t)
	d.put(20)
	member, err := d.Extend(launcher.Place{})
	must.Succeed(d.t, err)
	rig := &Rig{Cluster: d.Cluster}
	must.Succeed(d.t, addMember(must.Context(t), rig, member, (*clientv3.Client).MemberAdd))
	added, err := rig.Registered(must.Context(t), member)
	must.Succeed(d.t, err)
	if added == nil || added.IsLearner || !catchesUp(added) {
		t.Errorf("the new member is added as %v", added)
	}
	must.Succeed(d.t, member.Launch())
	joined, err := launcher.Connect(member.Endpoint())
	must.Succeed(d.t, err)
	defer joined.Close()
	read, err := joined.Get(must.Context(t), "key", clientv3.WithPrefix())
	must.Succeed(d.t, err)
	if read.Count != 20 {
		t.Errorf("a linearizable read on the new member returns %d keys", read.Count)
	}
	status, err := joined.Status(must.Context(t), member.Endpoint())
	must.Succeed(d.t, err)
	if status.IsLearner {
		t.Error("the status of the new member says that it is a learner")
	}
	must.Succeed(d.t, rig.WaitVoters(must.Context(t), d.Members))
}

// Nothing reads the server's log, and the pipe is full from the start. The server must still serve.
// (In etcd#22214, every linearizable read hung while the health check succeeded.)
func TestAServerWhoseLogIsNotReadStillServes(t *testing.T) {
	t.Parallel()
	reads, writes, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reads.Close()
	defer writes.Close()
	_ = writes.SetWriteDeadline(time.Now().Add(time.Second))
	for err == nil {
		_, err = writes.Write(make([]byte, 4096))
	}
	ports, err := launcher.FreePorts(2)
	if err != nil {
		t.Fatal(err)
	}
	urls := []string{fmt.Sprint("http://127.0.0.1:", ports[0]),
		fmt.Sprint("http://127.0.0.1:", ports[1])}
	server := exec.Command(os.Getenv(launcher.ServerVariable),
		"--name=mute", "--data-dir="+t.TempDir()+"/d",
		"--listen-client-urls="+urls[0], "--advertise-client-urls="+urls[0],
		"--listen-peer-urls="+urls[1], "--initial-advertise-peer-urls="+urls[1],
		"--initial-cluster=mute="+urls[1])
	server.Stderr = writes
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = server.Process.Kill()
		_ = server.Wait()
	}()
	client, err := launcher.Connect(strings.TrimPrefix(urls[0], "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, key := range []string{"a", "b"} {
		err := untilDone(must.Context(t), func(ctx context.Context) error {
			if _, err := client.Put(ctx, key, "1"); err != nil {
				return err
			}
			_, err := client.Get(ctx, key)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
