// SPDX-License-Identifier: Apache-2.0

// Package upgrade runs members of an older release together with members of the working tree.
// `tools/dev upgrade` builds both, and runs these tests.
package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// mixed is a cluster of three with authentication. Each member runs the old or the new build.
type mixed struct {
	*testing.T
	*launcher.Cluster
	ctx                  context.Context
	old, new             release.Build
	oldFormat, newFormat int
	// For each member, a client that uses only this member.
	root map[*launcher.Member]*clientv3.Client
}

// start founds a cluster whose first members are old, and whose other members are new.
func start(t *testing.T, oldMembers int) *mixed {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Minute)
	t.Cleanup(cancel)
	m := &mixed{T: t, ctx: ctx, old: release.In(release.Path(t, "DATUM_OLD_RELEASE")),
		new: release.Current(t), root: map[*launcher.Member]*clientv3.Client{}}
	var err error
	m.oldFormat, err = m.old.NewestFormat()
	must.Succeed(m, err)
	m.newFormat, err = m.new.NewestFormat()
	must.Succeed(m, err)
	m.Cluster, err = launcher.StartWith(launcher.Options{Members: 3, Binary: m.new.Server,
		// With this timeout, a busy machine causes no election.
		Flags: []string{"--log-reserve-bytes=1", "--bcrypt-cost=4", "--election-timeout=1500"},
		Prepare: func(cluster *launcher.Cluster, member *launcher.Member) error {
			if slices.Index(cluster.Members, member) < oldMembers {
				member.UseBinary(m.old.Server)
			}
			return nil
		}})
	must.Succeed(m, err)
	t.Cleanup(func() {
		if err := release.LoggedDamage(m.Members); err != nil {
			t.Error(err)
		}
		for _, member := range m.Members {
			if t.Failed() {
				t.Logf("the end of the log of %s:\n%s", member.Name, member.LogTail(40))
			}
		}
		m.Close()
	})
	must.Succeed(m, m.TurnOnAuthentication(ctx))
	for _, member := range m.Members {
		m.root[member] = m.connect("root", member)
	}
	return m
}

func (m *mixed) connect(user string, members ...*launcher.Member) *clientv3.Client {
	m.Helper()
	var client *clientv3.Client
	must.RecoverIf(m, m.Disturbed(), user+" logs in", func(context.Context) (err error) {
		client, err = release.Connect(user, members...)
		return err
	})
	m.Cleanup(func() { client.Close() })
	return client
}

func (m *mixed) isOld(member *launcher.Member) bool { return member.Binary() == m.old.Server }

// replace stops the member if it runs, and starts this build on its directory.
func (m *mixed) replace(member *launcher.Member, build release.Build) {
	m.Helper()
	if member.Running() {
		must.Succeed(m, member.Stop())
	}
	member.UseBinary(build.Server)
	must.Succeed(m, member.Restart())
	must.Recover(m, member.Name+" catches up", func(ctx context.Context) error {
		_, err := m.root[member].Get(ctx, "any")
		return err
	})
}

func (m *mixed) status(member *launcher.Member) *clientv3.StatusResponse {
	m.Helper()
	var status *clientv3.StatusResponse
	must.RecoverIf(m, m.Disturbed(), "status of "+member.Name, func(ctx context.Context) (err error) {
		status, err = m.root[member].Status(ctx, member.Endpoint())
		return err
	})
	return status
}

// lead makes the member the leader.
func (m *mixed) lead(member *launcher.Member) {
	m.Helper()
	id := m.status(member).Header.MemberId
	must.Recover(m, member.Name+" leads", func(ctx context.Context) error {
		leader, err := m.Leader(ctx)
		if err != nil || leader == member {
			return err
		}
		_, err = m.root[leader].MoveLeader(ctx, id)
		return errors.Join(err, fmt.Errorf("%s leads", leader.Name))
	})
}

func (m *mixed) put(member *launcher.Member, key, value string) {
	m.Helper()
	must.RecoverIf(m, m.Disturbed(), "put "+key, func(ctx context.Context) error {
		_, err := m.root[member].Put(ctx, key, value)
		return err
	})
}

// releaseLog makes these members delete all entries that they have now. A member that is down
// then needs a snapshot.
func (m *mixed) releaseLog(members ...*launcher.Member) {
	m.Helper()
	segments := func(member *launcher.Member) []string {
		paths, err := filepath.Glob(filepath.Join(member.DataDir(), "log", "*.log"))
		must.Succeed(m, err)
		return paths
	}
	before := map[*launcher.Member][]string{}
	for _, member := range members {
		before[member] = segments(member)
	}
	for range 70 { // more than one segment of 64 MiB
		m.put(members[0], "large", strings.Repeat("x", 1<<20))
	}
	m.put(members[0], "large", "")
	for _, member := range members {
		// A clean stop flushes the state. Before that, the log cannot be released.
		must.Succeed(m, member.Stop())
		must.Succeed(m, member.Restart())
		must.Eventually(m, member.Name+" releases its log", func(context.Context) error {
			if last := slices.Max(before[member]); slices.Contains(segments(member), last) {
				return must.NotYet("%s is still there", last)
			}
			return nil
		})
	}
}

// hasFormat checks what each new member reports about the cluster and about each member.
func (m *mixed) hasFormat(format int) {
	m.Helper()
	want := map[string]int{}
	for _, member := range m.Members {
		want[member.Name] = m.newFormat
		if m.isOld(member) {
			want[member.Name] = m.oldFormat
		}
	}
	for _, member := range m.Members {
		if m.isOld(member) {
			continue
		}
		must.Recover(m, "cluster status on "+member.Name, func(context.Context) error {
			status, err := m.new.Status("root", member)
			if err != nil {
				return err
			}
			if status.Format != format {
				m.Fatalf("%s reports format %d, not %d", member.Name, status.Format, format)
			}
			got := map[string]int{}
			for _, listed := range status.Members {
				got[listed.Name] = listed.NewestFormat
			}
			if fmt.Sprint(got) != fmt.Sprint(want) {
				return fmt.Errorf("the members know the formats %v, not %v", got, want)
			}
			return nil
		})
	}
}

// refusesToRaise checks that `cluster upgrade` on this member fails, and names one of the others.
func (m *mixed) refusesToRaise(asked *launcher.Member, because ...*launcher.Member) {
	m.Helper()
	output, err := m.new.Run("root", asked, "cluster", "upgrade")
	var exit *exec.ExitError
	named := slices.ContainsFunc(because, func(member *launcher.Member) bool {
		return strings.Contains(output, member.Name)
	})
	if !errors.As(err, &exit) || exit.ExitCode() != 1 || !named {
		m.Fatalf("cluster upgrade on %s must exit with 1 and name %s: %q, %v", asked.Name,
			because[0].Name, output, err)
	}
}

// needsOlderFormat ends a test that is about two formats, if there is only one.
func (m *mixed) needsOlderFormat() {
	if m.oldFormat == m.newFormat {
		m.Skipf("both builds know format %d, so there is nothing to raise", m.newFormat)
	}
}
