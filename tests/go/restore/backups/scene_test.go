// SPDX-License-Identifier: Apache-2.0

// Package backups tests scheduled backups, backups of stopped members, and the procedures of
// docs/operations/emergencies.md.
package backups

import (
	"context"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

// A scene is a cluster in a test.
type scene struct {
	*testing.T
	*launcher.Cluster
	build release.Build
	// Who the test's clients log in as. Empty while authentication is off.
	user string
}

func newScene(t *testing.T, members int, flags ...string) *scene {
	flags = append(flags, "--bcrypt-cost=4")
	return &scene{T: t, Cluster: launcher.ForTest(t, members, flags...), build: release.Current(t)}
}

func (s *scene) ask(member *launcher.Member, call func(context.Context, *clientv3.Client) error) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), must.Patience)
	defer cancel()
	client, err := release.Connect(s.user, member)
	must.Succeed(s, err)
	defer client.Close()
	must.Succeed(s, call(ctx, client))
}

func (s *scene) put(member *launcher.Member, key, value string) (revision int64) {
	s.Helper()
	s.ask(member, func(ctx context.Context, client *clientv3.Client) error {
		answer, err := client.Put(ctx, key, value)
		if err == nil {
			revision = answer.Header.Revision
		}
		return err
	})
	return revision
}

// has checks that the member has the key at this revision, and returns the cluster's revision.
func (s *scene) has(member *launcher.Member, key string, revision int64) int64 {
	s.Helper()
	var answer *clientv3.GetResponse
	s.ask(member, func(ctx context.Context, client *clientv3.Client) (err error) {
		answer, err = client.Get(ctx, key)
		return err
	})
	if len(answer.Kvs) != 1 || answer.Kvs[0].ModRevision != revision {
		s.Fatalf("%s has %v, and not %s at revision %d", member.Name, answer.Kvs, key, revision)
	}
	return answer.Header.Revision
}

func (s *scene) datumctl(arguments ...string) (string, error) {
	return launcher.Datumctl{}.Run(arguments...)
}

func (s *scene) refuses(cause string, arguments ...string) {
	s.Helper()
	if output, err := s.datumctl(arguments...); err == nil || !strings.Contains(output, cause) {
		s.Errorf("datumctl %v must fail with %q: %v, %s", arguments, cause, err, output)
	}
}

// restore replaces the data of the only member by the backup, and starts the member.
func (s *scene) restore(file string) {
	s.Helper()
	member := s.Member(0)
	must.Succeed(s, member.Wipe())
	_, err := s.datumctl("snapshot", "restore", file, "--name="+member.Name,
		"--data-dir="+member.DataDir(), "--initial-advertise-peer-urls="+member.PeerURL)
	must.Succeed(s, err)
	must.Succeed(s, member.Restart())
}
