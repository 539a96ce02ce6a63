// SPDX-License-Identifier: Apache-2.0

package disturb

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"datum.dev/tests/launcher"
)

// A disturbance returns when it is over, and has then launched all members.
type disturbance struct {
	name       string
	cause      func(*scene) error
	alone      bool // it also makes sense for a cluster of one
	hitsAll    bool // there is no difference between leader and follower
	hasLog     bool // it begins with a log that takes some time to replay
	smallDisks bool
	usesNames  bool
	firewall   bool
	heavy      bool // it keeps the disk and a core busy
}

const (
	downtime      = time.Second
	outage        = 10 * time.Second
	restartSec    = 5 * time.Second // as in packaging/deb/datum.service
	firewallLimit = 45 * time.Second
)

var disturbances = []disturbance{
	{name: "SIGTERM", alone: true, cause: func(s *scene) error { return s.restart(s.victim, s.victim.Stop) }},
	{name: "kill -9", alone: true, hasLog: true, cause: func(s *scene) error { return s.restart(s.victim, s.victim.Kill9) }},
	{name: "first in a rolling restart", cause: rollingRestart},
	{name: "gap of 1 s", alone: true, cause: gap(time.Second)},
	{name: "gap of 3 s", alone: true, cause: gap(3 * time.Second)},
	{name: "gap of 5 s", alone: true, cause: gap(5 * time.Second)},
	{name: "start without peers", cause: startWithoutPeers},
	{name: "full disk", alone: true, smallDisks: true, cause: fullDisk},
	{name: "firewall that forgets", alone: true, hitsAll: true, firewall: true, cause: func(*scene) error {
		time.Sleep(firewallLimit)
		return nil
	}},
	{name: "no DNS for a dead peer", usesNames: true, cause: silentName},
	{name: "DNS after 1.5 s", usesNames: true, cause: slowNames},
	{name: "return after 400 MB", heavy: true, cause: lateReturn},
}

type cell struct {
	disturbance
	title   string
	members int
	leader  bool
}

func cells() (all []cell) {
	for _, d := range disturbances {
		if d.alone {
			all = append(all, cell{d, "1: " + d.name, 1, true})
		}
	}
	for _, d := range disturbances {
		if d.hitsAll {
			all = append(all, cell{d, "3: " + d.name, 3, false})
		} else {
			all = append(all, cell{d, "3, leader: " + d.name, 3, true}, cell{d, "3, follower: " + d.name, 3, false})
		}
	}
	return all
}

func rollingRestart(s *scene) error {
	for _, member := range s.victimFirst() {
		if err := s.restart(member, member.Stop); err != nil {
			return err
		}
	}
	return nil
}

func lateReturn(s *scene) error {
	return s.restart(s.victim, func() error {
		// Random, because compression would make it smaller.
		value, err := make([]byte, 100_000), s.victim.Stop()
		pace := time.Tick(5 * time.Millisecond)
		for i := 0; i < 4000 && err == nil; i++ {
			<-pace
			_, _ = rand.Read(value)
			err = persist(func(ctx context.Context) error {
				_, err := s.operator.Put(ctx, fmt.Sprint("bulk/", i), string(value))
				return err
			})
		}
		return err
	})
}

func gap(length time.Duration) func(*scene) error {
	return func(s *scene) error { return DropPackets(s.victim.Place, length) }
}

func startWithoutPeers(s *scene) error {
	err := s.victim.Stop()
	for _, other := range s.victimFirst()[1:] {
		a, b := s.index(s.victim), s.index(other)
		err = errors.Join(err, s.network.Cut(a, b), s.network.Cut(b, a))
	}
	time.Sleep(downtime)
	err = errors.Join(err, s.launch(s.victim))
	time.Sleep(outage)
	return errors.Join(err, s.network.HealAll())
}

// The other program goes on writing, so it also takes the space that the member frees.
func fullDisk(s *scene) (err error) {
	other := filepath.Join(s.victim.Place.Directory, "other.log")
	var down time.Duration
	supervise := func() {
		const step = 250 * time.Millisecond
		if time.Sleep(step); s.victim.Running() {
			down = 0
		} else if down += step; down >= restartSec {
			down, err = 0, errors.Join(err, s.launch(s.victim))
		}
	}
	for end := time.Now().Add(outage); time.Now().Before(end); supervise() {
		err = errors.Join(err, FillDisk(other))
	}
	err = errors.Join(err, os.Remove(other))
	for supervise(); err == nil && !s.victim.Running(); {
		supervise()
	}
	return err
}

// The quorum is lost until the victim is back, so the clients feel each second of its start.
func silentName(s *scene) error {
	others := s.victimFirst()[1:]
	dead := others[slices.IndexFunc(others, func(member *launcher.Member) bool { return member != s.leader })]
	err := dead.Stop()
	s.names.Delay(dead.Place.PeerName, Never)
	time.Sleep(downtime)
	err = errors.Join(err, s.restart(s.victim, s.victim.Stop))
	s.names.Delay(dead.Place.PeerName, 0)
	return errors.Join(err, s.launch(dead))
}

func slowNames(s *scene) error {
	for _, member := range s.cluster.Members {
		s.names.Delay(member.Place.PeerName, 1500*time.Millisecond)
	}
	return s.restart(s.victim, s.victim.Stop)
}
