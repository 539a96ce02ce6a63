// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/encoding/protowire"
)

// Rig is a cluster of three members for fault tests. Each member has its own namespace and disk,
// and there is an unused namespace for a fourth member. A local rig has no namespaces and disks,
// and does not need root.
type Rig struct {
	*launcher.Cluster
	// Faults of one member never choose this one. May be nil.
	Spared *launcher.Member

	network *Network
	disks   []*Disk
	places  []launcher.Place
}

// The size of each disk. It is small so that the disk can be filled and copied quickly.
const rigDiskMegabytes = 768

// These disks are large enough for the data that is not flushed, in the log and in the state, and
// for a received snapshot.
const shortLogDiskMegabytes = 3072

const rigPlaces = 4

// NewRig starts three members.
func NewRig(binary string, local bool, flags ...string) (*Rig, error) {
	return newRig(binary, local, rigDiskMegabytes, flags...)
}

func newRig(binary string, local bool, diskMegabytes int, flags ...string) (*Rig, error) {
	return NewRigWith(launcher.Options{Binary: binary, Flags: flags}, local, diskMegabytes)
}

// NewRigWith is NewRig with more options. It sets Members and Places. With 0 for diskMegabytes, the
// members have no disks of their own.
func NewRigWith(options launcher.Options, local bool, diskMegabytes int) (*Rig, error) {
	rig := &Rig{places: make([]launcher.Place, rigPlaces)}
	if !local {
		if err := rig.makePlaces(diskMegabytes); err != nil {
			rig.End()
			return nil, err
		}
	}
	var err error
	options.Members, options.Places = 3, rig.places
	rig.Cluster, err = launcher.StartWith(options)
	if err != nil {
		rig.End()
		return nil, err
	}
	return rig, nil
}

func (r *Rig) makePlaces(diskMegabytes int) error {
	var err error
	if r.network, err = NewNetwork(rigPlaces); err != nil {
		return err
	}
	for i := range r.places {
		r.places[i] = r.network.Place(i)
		if diskMegabytes == 0 {
			continue
		}
		disk, err := NewDisk(fmt.Sprintf("member%d", i+1), diskMegabytes)
		if err != nil {
			return err
		}
		r.disks = append(r.disks, disk)
		r.places[i].Directory = disk.Path
	}
	return nil
}

// End kills the members, and removes their namespaces and disks.
func (r *Rig) End() {
	for _, disk := range r.disks {
		_ = disk.Thaw() // a killed process does not end while its disk is frozen
	}
	if r.Cluster != nil {
		if os.Getenv("DATUM_KEEP_CLUSTERS") != "" {
			fmt.Println("logs are in", r.Home())
		}
		r.Cluster.Close()
	}
	for _, disk := range r.disks {
		if err := disk.Close(); err != nil {
			fmt.Fprintln(os.Stderr, "fault:", err)
		}
	}
	if r.network != nil {
		r.network.Close()
	}
}

// UnusedPlace is for a fourth member.
func (r *Rig) UnusedPlace() launcher.Place { return r.places[rigPlaces-1] }

// LeaderNumber returns the index of the leader.
func (r *Rig) LeaderNumber(ctx context.Context) (int, error) {
	leader, err := r.Leader(ctx)
	if err != nil {
		return 0, err
	}
	return slices.Index(r.Members, leader), nil
}

// Ask calls `try` with each running member in turn until one call succeeds.
func (r *Rig) Ask(ctx context.Context, try func(context.Context, *clientv3.Client) error) error {
	last := errors.New("no member runs")
	for ctx.Err() == nil {
		for _, member := range r.Members {
			if !member.Running() {
				continue
			}
			if last = askOne(ctx, member, try); last == nil {
				return nil
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	return last
}

func askOne(ctx context.Context, member *launcher.Member,
	try func(context.Context, *clientv3.Client) error) error {
	client, err := member.Connect()
	if err != nil {
		return err
	}
	defer client.Close()
	attempt, cancel := context.WithTimeout(ctx, launcher.Stretch(5*time.Second))
	defer cancel()
	return try(attempt, client)
}

// Registered returns the member from the cluster's member list, or nil if it is not in the list.
func (r *Rig) Registered(ctx context.Context, member *launcher.Member) (*etcdserverpb.Member, error) {
	var found *etcdserverpb.Member
	err := r.Ask(ctx, func(ctx context.Context, client *clientv3.Client) error {
		list, err := client.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, listed := range list.Members {
			if slices.Contains(listed.PeerURLs, member.PeerURL) {
				found = listed
			}
		}
		return nil
	})
	return found, err
}

// catchesUp returns true if the member will be a voter when it has caught up. etcd's client does
// not know this field of Member (20000, isCatchingUp), but keeps it.
func catchesUp(member *etcdserverpb.Member) bool {
	for unknown := member.ProtoReflect().GetUnknown(); len(unknown) > 0; {
		number, _, length := protowire.ConsumeField(unknown)
		if length < 0 {
			return false
		}
		if number == 20000 {
			return true
		}
		unknown = unknown[length:]
	}
	return false
}

// Level waits until every member serves a linearizable read.
func (r *Rig) Level(ctx context.Context) error { return level(ctx, r.Cluster) }

// WaitVoters waits until the member list has exactly these members, all as voters.
func (r *Rig) WaitVoters(ctx context.Context, members []*launcher.Member) error {
	return untilDone(ctx, func(attempt context.Context) error {
		return r.Ask(attempt, func(ctx context.Context, client *clientv3.Client) error {
			list, err := client.MemberList(ctx)
			if err != nil {
				return err
			}
			if len(list.Members) != len(members) {
				return fmt.Errorf("the member list has %d members, not %d", len(list.Members), len(members))
			}
			for _, listed := range list.Members {
				if listed.IsLearner || catchesUp(listed) {
					return fmt.Errorf("%s is not a voter yet", listed.Name)
				}
			}
			return nil
		})
	})
}

// level waits until every member serves a linearizable read.
func level(ctx context.Context, cluster *launcher.Cluster) error {
	for _, member := range cluster.Members {
		client, err := member.Connect()
		if err != nil {
			return err
		}
		err = untilDone(ctx, func(ctx context.Context) error {
			_, err := client.Get(ctx, "x")
			return err
		})
		client.Close()
		if err != nil {
			return fmt.Errorf("%s still does not answer: %w", member.Name, err)
		}
	}
	return nil
}

// untilDone repeats the call until it succeeds or the time is over. Each attempt has one second.
// An attempt that times out may still take effect.
func untilDone(ctx context.Context, try func(ctx context.Context) error) error {
	return must.Poll(ctx, must.AcrossFault(launcher.Stretch(time.Second), try))
}
