// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// onDisks returns a cluster in which each member has its own disk. It needs root.
func onDisks(t *testing.T, flags ...string) (*damaged, *Rig) {
	if os.Geteuid() != 0 {
		t.Skip("this test needs root, because it mounts disks")
	}
	rig, err := NewRig(os.Getenv(launcher.ServerVariable), false, flags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			for _, member := range rig.Members {
				t.Logf("the end of the log of %s:\n%s", member.Name, member.LogTail(40))
			}
		}
		rig.End()
	})
	for _, disk := range rig.disks[:len(rig.Members)] {
		if err := disk.WaitForSpare(); err != nil {
			t.Fatal(err)
		}
	}
	return &damaged{Cluster: rig.Cluster, t: t, promised: map[string]string{}}, rig
}

func (d *damaged) leader() *launcher.Member {
	d.t.Helper()
	leader, err := d.Leader(within(d.t, time.Minute))
	d.must(err)
	return leader
}

// The leader's disk becomes full. Then leadership is transferred, and the NOSPACE alarm is raised.
// Puts are refused, but reads and deletes still work. When there is space again, the cluster
// recovers by itself.
func TestAFullDisk(t *testing.T) {
	d, rig := onDisks(t)
	d.put(100)
	leader := d.leader()
	number := slices.Index(d.Members, leader)
	d.must(rig.disks[number].Fill(0))
	client, err := launcher.Connect(d.Endpoints()...)
	d.must(err)
	defer client.Close()

	ctx := within(t, wholeWithin)
	d.must(untilDone(ctx, func(ctx context.Context) error {
		_, err := client.Put(ctx, "refused", "while the disk is full")
		if err == nil {
			return fmt.Errorf("puts are still accepted")
		}
		if strings.Contains(err.Error(), "mvcc: database space exceeded") {
			return nil
		}
		return err
	}))
	if !leader.Running() {
		t.Fatal("the member with the full disk has ended")
	}
	alarms, err := client.AlarmList(ctx)
	d.must(err)
	if len(alarms.Alarms) == 0 {
		t.Error("no alarm was raised")
	}
	if d.leader() == leader {
		t.Error("the member with the full disk still leads")
	}
	if _, err := client.Get(ctx, "key000000"); err != nil {
		t.Errorf("a read is refused: %v", err)
	}
	if _, err := client.Delete(ctx, "key000000"); err != nil {
		t.Errorf("a delete is refused: %v", err)
	}
	delete(d.promised, "key000000")
	d.said(leader, `disk (nearly )?full .*`)

	d.must(rig.disks[number].Empty())
	d.must(untilDone(ctx, func(ctx context.Context) error {
		_, err := client.Put(ctx, "taken", "there is space again")
		return err
	}))
	d.must(waitNoAlarm(ctx, rig))
	d.put(20)
	d.whole()
}

// A member with a full disk restarts. It still knows that it has raised the alarm, and clears the
// alarm when there is space again.
func TestAFullDiskAcrossARestart(t *testing.T) {
	d, rig := onDisks(t)
	d.put(50)
	member := d.follower()
	number := slices.Index(d.Members, member)
	d.must(rig.disks[number].Fill(0))
	d.said(member, `NOSPACE alarm raised`)
	ctx := within(t, wholeWithin)
	client, err := launcher.Connect(d.Endpoints()...)
	d.must(err)
	defer client.Close()
	d.must(untilDone(ctx, func(ctx context.Context) error {
		alarms, err := client.AlarmList(ctx)
		if err == nil && len(alarms.Alarms) == 0 {
			return fmt.Errorf("there is no alarm yet")
		}
		return err
	}))
	d.must(member.Kill9())
	d.must(rig.disks[number].Empty())
	d.must(member.Restart())
	d.must(waitNoAlarm(ctx, rig))
	d.put(20)
	d.whole()
}

// The leader's disk stalls. Leadership is transferred, and the process ends after 20 s. When the
// disk works again, the member has all data.
func TestAFrozenDisk(t *testing.T) {
	d, rig := onDisks(t)
	d.put(100)
	leader := d.leader()
	number := slices.Index(d.Members, leader)
	began := time.Now()
	d.must(rig.disks[number].Freeze())
	handedOver := within(t, 20*time.Second)
	for d.leaderOfTheOthers(handedOver, leader) == nil {
		d.putOnOthers(leader, 1)
		if handedOver.Err() != nil {
			t.Fatal("a leader with a frozen disk is still the leader")
		}
	}
	t.Logf("another member became leader %v after the disk was frozen",
		time.Since(began).Round(time.Millisecond))
	// A write to the frozen disk is in progress, so the kernel ends the process only after the
	// thaw.
	for time.Since(began) < 26*time.Second {
		d.putOnOthers(leader, 5)
		time.Sleep(200 * time.Millisecond)
	}
	d.said(leader, `the disk below the data directory has not finished a write for 20 s`)
	d.must(rig.disks[number].Thaw())
	d.must(leader.WaitEnd(10 * time.Second))
	d.must(leader.Restart())
	d.whole()
}

// leaderOfTheOthers returns the new leader, or nil while there is none besides `former`.
func (d *damaged) leaderOfTheOthers(ctx context.Context, former *launcher.Member) *launcher.Member {
	for _, member := range d.Members {
		if member == former {
			continue
		}
		leads := false
		_ = askOne(ctx, member, func(ctx context.Context, client *clientv3.Client) error {
			status, err := client.Status(ctx, member.Endpoint())
			leads = err == nil && status.Leader == status.Header.MemberId
			return err
		})
		if leads {
			return member
		}
	}
	return nil
}

func (d *damaged) putOnOthers(not *launcher.Member, n int) {
	d.t.Helper()
	for _, member := range d.Members {
		if member == not {
			continue
		}
		client, err := launcher.Connect(member.Endpoint())
		d.must(err)
		for i := 0; i < n; i++ {
			key := fmt.Sprintf("key%06d", len(d.promised))
			d.must(untilDone(within(d.t, 10*time.Second), func(ctx context.Context) error {
				_, err := client.Put(ctx, key, "on another member")
				return err
			}))
			d.promised[key] = "on another member"
		}
		client.Close()
	}
}
