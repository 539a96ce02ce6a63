// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/environment/slow"
	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
)

const roundTrip = 150 * time.Millisecond

// site is the cluster of one measurement.
type site struct {
	*launcher.Cluster
	binary string
	isEtcd bool
	remark string // follows the figures

	network *fault.Network // only with --loss
	places  [3]launcher.Place
	links   *slow.Links
	clients []*clientv3.Client

	leader               *launcher.Member
	atLeader, atFollower *clientv3.Client
}

// start runs a cluster with these links, and finds its leader.
func (s *site) start(ctx context.Context, members int, link slow.Link, flags ...string) (err error) {
	if *loss {
		if s.network, err = fault.NewNetwork(len(s.places)); err != nil {
			return err
		}
		s.links = &slow.Links{}
		// TCP remembers its shortest round trip, so it must never see a fast link.
		s.setLinks(link)
		if err := s.network.RouteThrough(s.links); err != nil {
			return err
		}
		for i := range s.places {
			s.places[i] = s.network.Place(i)
		}
	}
	s.Cluster, err = launcher.StartWith(launcher.Options{Members: members, Binary: s.binary,
		Flags: append(flags, strings.Fields(*moreFlags)...), TLS: *useTLS, Places: s.places[:],
		SlowLinks: !*loss, SlowDisks: true})
	if err != nil {
		return err
	}
	if !*loss {
		s.links = s.Links
		s.setLinks(link)
	}
	return s.findRoles(ctx)
}

func (s *site) setLinks(link slow.Link) {
	if *loss {
		link.Loss = 0.01
	}
	s.links.Set(link)
}

// findRoles connects anew, and waits until each member has caught up.
func (s *site) findRoles(ctx context.Context) (err error) {
	clients := map[*launcher.Member]*clientv3.Client{}
	for _, member := range s.Members {
		client, err := member.Connect()
		if err != nil {
			return err
		}
		clients[member], s.clients = client, append(s.clients, client)
		if err := get(ctx, client); err != nil {
			return err
		}
	}
	s.leader, err = s.Leader(ctx)
	for member, client := range clients {
		if member == s.leader {
			s.atLeader = client
		} else {
			s.atFollower = client
		}
	}
	return err
}

func (s *site) close() {
	for _, client := range s.clients {
		client.Close()
	}
	if s.Cluster != nil {
		s.Close()
	}
	if s.network != nil {
		s.links.Close()
		s.network.Close()
	}
}

// put writes a value that does not compress to a new key.
func put(ctx context.Context, client *clientv3.Client, bytes int) error {
	value := make([]byte, bytes)
	rand.Read(value)
	_, err := client.Put(ctx, rand.Text(), string(value))
	return err
}

func get(ctx context.Context, client *clientv3.Client) error {
	_, err := client.Get(ctx, "key")
	return err
}

// repeat makes `calls` calls in each of `callers` goroutines. A caller stops at its first error.
func repeat(callers, calls int, call func() error) error {
	results := make([]error, callers)
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() {
			for n := 0; n < calls && results[i] == nil; n++ {
				results[i] = call()
			}
		})
	}
	all.Wait()
	return errors.Join(results...)
}
