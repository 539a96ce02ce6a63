// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// onDisks returns a cluster in which each member has its own disk. It needs root.
func onDisks(t *testing.T, flags ...string) (*damaged, *Rig) {
	must.BeRoot(t, "it mounts disks")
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
	leader, err := d.Leader(must.Context(d.t))
	must.Succeed(d.t, err)
	return leader
}

// The leader's disk becomes full. That member steps back, and no put fails. When a second disk is
// full too, puts are refused, but reads and deletes still work. With space, all recovers by itself.
func TestAFullDisk(t *testing.T) {
	d, rig := onDisks(t)
	d.put(100)
	first := d.leader()
	disk := func(member *launcher.Member) *Disk { return rig.disks[slices.Index(d.Members, member)] }
	must.Succeed(d.t, disk(first).Fill(0))
	d.said(first, `member steps back`)
	client, err := launcher.Connect(d.Endpoints()...)
	must.Succeed(d.t, err)
	defer client.Close()
	ctx := must.Context(t)
	for range 100 {
		must.Return[*clientv3.PutResponse](t)(client.Put(ctx, "taken", "while one disk is full"))
	}
	if status := must.Return[*clientv3.StatusResponse](t)(client.Status(ctx, first.Endpoint())); !strings.Contains(fmt.Sprint(status.Errors), "disk") {
		t.Errorf("the status of the full member: %v", status)
	}

	second := d.leader()
	must.Succeed(d.t, disk(second).Fill(0))
	must.Succeed(d.t, untilDone(ctx, func(ctx context.Context) error {
		_, err := client.Put(ctx, "refused", "while two disks are full")
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return nil
		}
		return fmt.Errorf("a put: %v", err)
	}))
	if _, err := client.Get(ctx, "key000000"); err != nil {
		t.Errorf("a read is refused: %v", err)
	}
	if _, err := client.Delete(ctx, "key000000"); err != nil {
		t.Errorf("a delete is refused: %v", err)
	}
	delete(d.promised, "key000000")

	must.Succeed(d.t, disk(second).Empty())
	must.Succeed(d.t, disk(first).Empty())
	must.Succeed(d.t, waitNoAlarm(ctx, rig))
	if !first.Running() || !second.Running() {
		t.Fatal("a member with a full disk has ended")
	}
	d.put(20)
	d.whole()
}

// The full member raises the alarm while another one is down, and steps back again when that returns.
func TestTheAlarmOfAMemberThatHasSteppedBackIsCleared(t *testing.T) {
	d, rig := onDisks(t)
	absent := d.follower()
	must.Succeed(d.t, absent.Stop())
	full := d.follower()
	must.Succeed(d.t, rig.disks[slices.Index(d.Members, full)].Fill(0))
	d.said(full, `NOSPACE alarm raised`)
	must.Succeed(d.t, absent.Restart())
	must.Succeed(d.t, untilDone(must.Context(t), func(ctx context.Context) error {
		_, err := absent.ClientFor(t).Put(ctx, "key", "value")
		return err
	}))
}

// The missed writes do not fit on the full disk. A backup from that member would lack them.
func TestAFullMemberThatHasMissedMuchStaysBack(t *testing.T) {
	d, rig := onDisks(t)
	full := d.follower()
	must.Succeed(t, rig.disks[slices.Index(d.Members, full)].Fill(0))
	d.said(full, `member steps back`)
	ctx, leader := must.Context(t), d.leader()
	client := leader.ClientFor(t)
	for range 140 { // more than the two segments that the log has ready
		must.Return[*clientv3.PutResponse](t)(client.Put(ctx, "large", strings.Repeat("x", 1<<20)))
	}
	if _, err := full.ClientFor(t).SnapshotWithVersion(ctx); !strings.Contains(fmt.Sprint(err), "disk") {
		t.Errorf("a backup from the full member: %v", err)
	}
	must.Succeed(t, leader.Stop())
	for _, other := range d.Members {
		if other != full && other != leader {
			// Only the full member could commit this write.
			_, _ = other.ClientFor(t).Delete(within(t, 8*time.Second), "nothing")
		}
	}
	must.Succeed(t, leader.Restart())
	must.Succeed(t, untilDone(must.Context(t), func(ctx context.Context) error {
		_, err := leader.ClientFor(t).Put(ctx, "key", "value")
		return err
	}))
	if !full.Running() {
		t.Error("the full member has ended")
	}
}

// Compact, delete, compact: the way out of NOSPACE. Small values must be copied for that.
func TestDeletesFreeANearlyFullDiskAndDoNotFillIt(t *testing.T) {
	d, rig := onDisks(t, "--election-timeout=3000") // the large writes must cause no election
	member := d.Members[0]
	d.said(member, `cluster format in use format=8`)
	client, err := launcher.Connect(member.Endpoint())
	must.Succeed(d.t, err)
	defer client.Close()
	ctx := within(t, 5*time.Minute)
	const bytesOfEach = 30 << 20
	var revision int64
	for prefix, size := range map[string]int{"large/": 8000, "small/": 1000} {
		for first := 0; first < bytesOfEach/size; first += 100 {
			var puts []clientv3.Op
			for key := first; key < first+100; key++ {
				value := make([]byte, size)
				_, _ = rand.Read(value)
				puts = append(puts, clientv3.OpPut(fmt.Sprintf("%s%05d", prefix, key), string(value)))
			}
			written, err := client.Txn(ctx).Then(puts...).Commit()
			must.Succeed(d.t, err)
			revision = written.Header.Revision
		}
	}
	_, err = client.Compact(ctx, revision, clientv3.WithCompactPhysical())
	must.Succeed(d.t, err)
	for _, disk := range rig.disks[:len(d.Members)] {
		must.Succeed(d.t, disk.WaitForRest(ctx))
	}
	for _, disk := range rig.disks[:len(d.Members)] {
		must.Succeed(d.t, disk.Fill(20<<20))
	}
	if _, err := client.Delete(ctx, "small/", clientv3.WithPrefix()); err == nil ||
		!strings.Contains(err.Error(), "delete a smaller range") {
		t.Fatalf("a delete that does not fit: %v", err)
	}
	for _, prefix := range []string{"large/", "small/0"} {
		must.Succeed(d.t, untilDone(ctx, func(ctx context.Context) error {
			deleted, err := client.Delete(ctx, prefix, clientv3.WithPrefix())
			if err == nil {
				_, err = client.Compact(ctx, deleted.Header.Revision)
			}
			// The member hands over its leadership meanwhile, so a call may be repeated.
			if errors.Is(err, rpctypes.ErrCompacted) {
				return nil
			}
			return err
		}))
	}
	must.Succeed(d.t, untilDone(ctx, func(context.Context) error {
		if free, err := rig.disks[0].Free(); err != nil || free < 45<<20 {
			return fmt.Errorf("%d bytes are free: %v", free, err)
		}
		return nil
	}))
	if !member.Running() {
		t.Error("the member has ended")
	}
}

// The quorum needs a member with a full disk, which raises the alarm and then restarts. It still
// knows that the alarm is its own, and clears the alarm when there is space again.
func TestAFullDiskAcrossARestart(t *testing.T) {
	d, rig := onDisks(t)
	d.put(50)
	absent := d.follower()
	must.Succeed(d.t, absent.Stop())
	member := d.follower()
	number := slices.Index(d.Members, member)
	must.Succeed(d.t, rig.disks[number].Fill(0))
	d.said(member, `NOSPACE alarm raised`)
	ctx := must.Context(t)
	client, err := launcher.Connect(d.Endpoints()...)
	must.Succeed(d.t, err)
	defer client.Close()
	must.Succeed(d.t, untilDone(ctx, func(ctx context.Context) error {
		alarms, err := client.AlarmList(ctx)
		if err == nil && len(alarms.Alarms) == 0 {
			return fmt.Errorf("there is no alarm yet")
		}
		return err
	}))
	must.Succeed(d.t, member.Kill9())
	must.Succeed(d.t, rig.disks[number].Empty())
	must.Succeed(d.t, member.Restart())
	must.Succeed(d.t, absent.Restart())
	must.Succeed(d.t, waitNoAlarm(ctx, rig))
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
	must.Succeed(d.t, rig.disks[number].Freeze())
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
	must.Succeed(d.t, rig.disks[number].Thaw())
	must.Succeed(d.t, leader.WaitEnd(10*time.Second))
	must.Succeed(d.t, leader.Restart())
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
		must.Succeed(d.t, err)
		for i := 0; i < n; i++ {
			key := fmt.Sprintf("key%06d", len(d.promised))
			must.Succeed(d.t, untilDone(within(d.t, 10*time.Second), func(ctx context.Context) error {
				_, err := client.Put(ctx, key, "on another member")
				return err
			}))
			d.promised[key] = "on another member"
		}
		client.Close()
	}
}
