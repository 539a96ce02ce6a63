// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"datum.dev/tests/launcher"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// fault begins, lasts for some time, and is then repaired. `words` describes it.
type fault struct {
	name      string
	needsRoot bool
	longest   time.Duration // the maximum duration
	begin     func(ctx context.Context, rig *Rig, random *rand.Rand) (words string, mend mending, err error)
}

type mending func(ctx context.Context, rig *Rig) error

func nothing(context.Context, *Rig) error { return nil }

var faults = []fault{
	{"kill", false, 4 * time.Second, beginKill},
	{"kill-all", false, time.Second, beginKillAll},
	{"restart", false, 4 * time.Second, beginRestart},
	{"pause", false, 8 * time.Second, beginPause},
	{"no-quorum", false, 3 * time.Second, beginNoQuorum},
	{"transfer", false, time.Second, beginTransfer},
	{"grow-shrink", false, 3 * time.Second, beginGrow},
	{"wipe", false, time.Second, beginWipe},
	{"one-way", true, 6 * time.Second, beginOneWay},
	{"isolate", true, 6 * time.Second, beginIsolate},
	{"deaf", true, 6 * time.Second, beginDeaf},
	{"blink", true, 12 * time.Second, beginBlink},
	{"freeze", true, 8 * time.Second, beginFreeze},
	{"disk-full", true, 8 * time.Second, beginDiskFull},
}

// FaultNames returns the names of all faults.
func FaultNames() []string {
	var names []string
	for _, fault := range faults {
		names = append(names, fault.name)
	}
	return names
}

// Cause begins a fault, mends it after `shortest` plus a random time, and describes it.
func (r *Rig) Cause(ctx context.Context, name string, shortest time.Duration,
	random *rand.Rand) (string, error) {
	all := slices.Concat(faults, slowFaults)
	fault := all[slices.IndexFunc(all, func(each fault) bool { return each.name == name })]
	ctx, cancel := context.WithTimeout(ctx, launcher.Stretch(faultTakes))
	defer cancel()
	words, mend, err := fault.begin(ctx, r, random)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	time.Sleep(shortest + time.Duration(random.Int64N(int64(fault.longest))))
	if err := mend(ctx, r); err != nil {
		return "", fmt.Errorf("after %q: %w", words, err)
	}
	return words, nil
}

// victim chooses the leader in two of three cases, because faults of the leader matter most.
func victim(ctx context.Context, rig *Rig, random *rand.Rand) (int, error) {
	i, err := rig.LeaderNumber(ctx)
	if random.IntN(3) == 0 {
		i = random.IntN(len(rig.Members))
	}
	if rig.Member(i) == rig.Spared {
		i = (i + 1) % len(rig.Members)
	}
	return i, err
}

func beginKill(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	i, err := victim(ctx, rig, random)
	if err != nil {
		return "", nil, err
	}
	return "kill -9 " + rig.Member(i).Name, func(context.Context, *Rig) error {
		return rig.Member(i).Restart()
	}, rig.Member(i).Kill9()
}

func beginKillAll(_ context.Context, rig *Rig, _ *rand.Rand) (string, mending, error) {
	for _, member := range rig.Members {
		if err := member.Kill9(); err != nil {
			return "", nil, err
		}
	}
	return "kill -9 all", func(context.Context, *Rig) error { return rig.RestartAll() }, nil
}

// beginRestart stops a member cleanly. That flushes its state, so the log before it can be
// released.
func beginRestart(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	i, err := victim(ctx, rig, random)
	if err != nil {
		return "", nil, err
	}
	return "SIGTERM " + rig.Member(i).Name, func(context.Context, *Rig) error {
		return rig.Member(i).Restart()
	}, rig.Member(i).Stop()
}

func beginPause(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	i, err := victim(ctx, rig, random)
	if err != nil {
		return "", nil, err
	}
	return "SIGSTOP " + rig.Member(i).Name, func(context.Context, *Rig) error {
		return rig.Member(i).Resume()
	}, rig.Member(i).Pause()
}

// beginNoQuorum disconnects all members from each other. A local rig pauses them instead.
func beginNoQuorum(_ context.Context, rig *Rig, _ *rand.Rand) (string, mending, error) {
	forAll := func(do func(i int) error) (err error) {
		for i := range rig.Members {
			err = errors.Join(err, do(i))
		}
		return err
	}
	if rig.network != nil {
		return "isolate all", healNetwork, forAll(rig.cutFromMembers)
	}
	return "SIGSTOP all", func(context.Context, *Rig) error {
		return forAll(func(i int) error { return rig.Member(i).Resume() })
	}, forAll(func(i int) error { return rig.Member(i).Pause() })
}

func beginTransfer(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	from, err := rig.LeaderNumber(ctx)
	if err != nil {
		return "", nil, err
	}
	to := (from + 1 + random.IntN(len(rig.Members)-1)) % len(rig.Members)
	words := fmt.Sprintf("transfer %s to %s", rig.Member(from).Name, rig.Member(to).Name)
	registered, err := rig.Registered(ctx, rig.Member(to))
	if err != nil || registered == nil {
		return "", nil, fmt.Errorf("%s is not in the member list: %w", rig.Member(to).Name, err)
	}
	err = askOne(ctx, rig.Member(from), func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MoveLeader(ctx, registered.ID)
		return err
	})
	// The transfer can fail if the machine is overloaded or a disk stalls for all members. The
	// client gets an error or a timeout, and the cluster keeps a leader.
	if err != nil && ctx.Err() == nil &&
		(strings.Contains(err.Error(), "leader transfer took too long") ||
			errors.Is(err, context.DeadlineExceeded)) {
		return words + ", in vain", nothing, nil
	}
	return words, nothing, err
}

// beginGrow adds a fourth member as a learner and promotes it. Later, either this member or the
// current leader is removed. The address of the removed member is then free for another new member.
func beginGrow(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	newcomer, err := rig.Extend(rig.freePlace())
	if err != nil {
		return "", nil, err
	}
	if err := addMember(ctx, rig, newcomer, (*clientv3.Client).MemberAddAsLearner); err != nil {
		return "", nil, fmt.Errorf("add %s as a learner: %w", newcomer.Name, err)
	}
	if err := newcomer.Launch(); err != nil {
		return "", nil, err
	}
	if err := newcomer.WaitReady(90 * time.Second); err != nil {
		return "", nil, err
	}
	if err := promote(ctx, rig, newcomer); err != nil {
		return "", nil, fmt.Errorf("promote %s: %w", newcomer.Name, err)
	}
	words := "add and promote " + newcomer.Name
	removeLeader := random.IntN(2) == 0
	return words, func(ctx context.Context, rig *Rig) error {
		goes := newcomer
		if removeLeader {
			leader, err := rig.Leader(ctx)
			if err != nil {
				return err
			}
			goes = leader
		}
		return removeForGood(ctx, rig, goes)
	}, nil
}

// freePlace returns an address that no member uses.
func (r *Rig) freePlace() launcher.Place {
	for _, place := range r.places {
		taken := false
		for _, member := range r.Members {
			taken = taken || member.Place.Directory == place.Directory && place.Directory != ""
		}
		if !taken {
			return place
		}
	}
	return launcher.Place{}
}

// addMember repeats its request, because the server refuses it until all members have been
// connected for 5 s.
func addMember(ctx context.Context, rig *Rig, member *launcher.Member,
	add func(*clientv3.Client, context.Context, []string) (*clientv3.MemberAddResponse, error)) error {
	return rig.Ask(ctx, func(ctx context.Context, client *clientv3.Client) error {
		_, err := add(client, ctx, []string{member.PeerURL})
		if err != nil && strings.Contains(err.Error(), "Peer URLs already exists") {
			return nil // an earlier attempt has succeeded, but its response was lost
		}
		return err
	})
}

// promote repeats its request, because the server refuses it while the learner is behind.
func promote(ctx context.Context, rig *Rig, member *launcher.Member) error {
	registered, err := rig.Registered(ctx, member)
	if err != nil {
		return err
	}
	if registered == nil {
		return errors.New("it is not in the member list")
	}
	return rig.Ask(ctx, func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MemberPromote(ctx, registered.ID)
		if err != nil && strings.Contains(err.Error(), "can only promote a learner member") &&
			!strings.Contains(err.Error(), "in sync") {
			return nil
		}
		return err
	})
}

// A removed member logs this text and ends.
const removedText = "has been permanently removed from the cluster"

func removeForGood(ctx context.Context, rig *Rig, member *launcher.Member) error {
	registered, err := rig.Registered(ctx, member)
	if err != nil || registered == nil {
		return fmt.Errorf("%s is not in the member list: %w", member.Name, err)
	}
	err = rig.Ask(ctx, func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MemberRemove(ctx, registered.ID)
		if err != nil && strings.Contains(err.Error(), "member not found") {
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("remove %s: %w", member.Name, err)
	}
	if err := member.WaitEnd(20 * time.Second); err != nil {
		return fmt.Errorf("a removed member still runs: %w", err)
	}
	if !strings.Contains(member.LogOfThisProcess(), removedText) {
		return fmt.Errorf("%s was removed, but has not logged it", member.Name)
	}
	return rig.Forget(member)
}

// beginWipe deletes the data of a member. The member restarts with its old flags, and the cluster
// replaces it by a new member.
func beginWipe(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	i, err := victim(ctx, rig, random)
	if err != nil {
		return "", nil, err
	}
	member := rig.Member(i)
	before, err := rig.Registered(ctx, member)
	if err != nil || before == nil {
		return "", nil, fmt.Errorf("%s is not in the member list: %w", member.Name, err)
	}
	if err := member.Kill9(); err != nil {
		return "", nil, err
	}
	if err := member.Wipe(); err != nil {
		return "", nil, err
	}
	return "wipe " + member.Name, func(ctx context.Context, rig *Rig) error {
		rig.NameTheLiving(member)
		if err := member.Restart(); err != nil {
			return err
		}
		if err := rig.WaitVoters(ctx, rig.Members); err != nil {
			return err
		}
		now, err := rig.Registered(ctx, member)
		if err == nil && (now == nil || now.ID == before.ID) {
			err = fmt.Errorf("%s lost its data, but is still member %x", member.Name, before.ID)
		}
		return err
	}, nil
}

func beginOneWay(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	i, err := victim(ctx, rig, random)
	if err != nil {
		return "", nil, err
	}
	other := (i + 1 + random.IntN(len(rig.Members)-1)) % len(rig.Members)
	from, to := i, other
	if random.IntN(2) == 0 {
		from, to = to, from
	}
	return fmt.Sprintf("nothing goes from %s to %s", rig.Member(from).Name, rig.Member(to).Name),
		healNetwork, rig.network.Cut(rig.placeOf(from), rig.placeOf(to))
}

// placeOf returns the number of the namespace of member i.
func (r *Rig) placeOf(i int) int {
	for number, place := range r.places {
		if place.Host == r.Member(i).Place.Host {
			return number
		}
	}
	panic("a member of a rig lives in one of its places")
}

func healNetwork(_ context.Context, rig *Rig) error { return rig.network.HealAll() }

func beginIsolate(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	i, err := victim(ctx, rig, random)
	if err != nil {
		return "", nil, err
	}
	return "isolate " + rig.Member(i).Name, healNetwork, rig.cutFromMembers(i)
}

// cutFromMembers disconnects a member from the other members, but not from clients. Clients must
// not read values there that the others have overwritten.
func (r *Rig) cutFromMembers(i int) error {
	here := r.placeOf(i)
	for other := range r.places {
		if other == here {
			continue
		}
		if err := errors.Join(r.network.Cut(here, other), r.network.Cut(other, here)); err != nil {
			return err
		}
	}
	return nil
}

func beginDeaf(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	i, err := victim(ctx, rig, random)
	if err != nil {
		return "", nil, err
	}
	return "deafen " + rig.Member(i).Name, healNetwork, rig.network.Deafen(rig.placeOf(i))
}

func beginFreeze(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	i, err := victim(ctx, rig, random)
	if err != nil {
		return "", nil, err
	}
	disk := rig.disks[rig.placeOf(i)]
	return "freeze the disk of " + rig.Member(i).Name, func(context.Context, *Rig) error {
		return disk.Thaw()
	}, disk.Freeze()
}

func beginDiskFull(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	i, err := victim(ctx, rig, random)
	if err != nil {
		return "", nil, err
	}
	member, disk := rig.Member(i), rig.disks[rig.placeOf(i)]
	return "fill the disk of " + member.Name, func(ctx context.Context, rig *Rig) error {
		if err := disk.Empty(); err != nil {
			return err
		}
		return untilDone(ctx, func(ctx context.Context) error {
			if err := startIfDiskEndedIt(member); err != nil {
				return err
			}
			return checkNoAlarm(ctx, rig)
		})
	}, disk.Fill(0)
}

// startIfDiskEndedIt starts the member again if it has ended because its disk was full. It may end
// in this way while it writes a file of the state.
func startIfDiskEndedIt(member *launcher.Member) error {
	if member.Running() {
		return nil
	}
	if !strings.Contains(member.LogOfThisProcess(), "the disk of the state is full") {
		return fmt.Errorf("%s ended when its disk was full", member.Name)
	}
	return member.Restart()
}

// waitNoAlarm waits until the alarm is cleared. The cluster does this by itself when there is space
// again.
func waitNoAlarm(ctx context.Context, rig *Rig) error {
	return untilDone(ctx, func(attempt context.Context) error { return checkNoAlarm(attempt, rig) })
}

func checkNoAlarm(ctx context.Context, rig *Rig) error {
	return rig.Ask(ctx, func(ctx context.Context, client *clientv3.Client) error {
		list, err := client.AlarmList(ctx)
		if err == nil && len(list.Alarms) > 0 {
			err = fmt.Errorf("there is space again, but there are still alarms: %v", list.Alarms)
		}
		return err
	})
}
