// SPDX-License-Identifier: Apache-2.0

// Package mixed tests that two builds of one commit, for different systems, share their data.
//
// DATUM_OTHER_SERVER names the second server. DATUM_OTHER_DATUMCTL may name its datumctl, which then
// restores the backups for it. Both may be scripts that exec the program.
package mixed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/olddata"
	"datum.dev/tests/upgrade/release"
)

func TestTwoBuildsShareTheirData(t *testing.T) {
	launcher.Slowdown = 10 // the other build may run in an emulator
	this := release.Current(t)
	other := release.Build{Server: release.Path(t, "DATUM_OTHER_SERVER"),
		Datumctl: cmp.Or(os.Getenv("DATUM_OTHER_DATUMCTL"), this.Datumctl)}
	t.Run("from this build to the other", func(t *testing.T) { handOver(t, this, other) })
	if other != this {
		t.Run("from the other build to this", func(t *testing.T) { handOver(t, other, this) })
	}
}

// handOver gives the data of one build to the other: as a backup, a snapshot and a directory.
func handOver(t *testing.T, from, to release.Build) {
	t.Parallel()
	s := start(t, launcher.Options{Binary: from.Server})
	founder := s.Member(0)
	_, err := olddata.Fill(s.ctx, release.Current(t), s.Cluster)
	must.Succeed(t, err)
	s.write()
	s.restoreOn(to)

	s.releaseLog()
	s.hasEachFamily(founder)
	joiner := s.join(to)
	s.logs(founder, "snapshot sent peer=")
	s.logs(joiner, "snapshot received index=")
	s.compare("after the snapshot")

	// A start moves the log of meta/ into a table file, which the next start must read.
	for i, end := range []func(*launcher.Member) error{(*launcher.Member).Kill9, (*launcher.Member).Stop} {
		s.write()
		must.Succeed(t, errors.Join(end(founder), end(joiner)))
		if len(s.files(founder, "meta/*.sst")) == 0 {
			t.Fatal("meta/ has no table file")
		}
		first, second := founder.Binary(), joiner.Binary()
		founder.UseBinary(second)
		joiner.UseBinary(first)
		must.Succeed(t, s.RestartAll())
		s.compare(fmt.Sprint("after exchange ", i+1, " of the directories"))
	}
	must.Succeed(t, errors.Join(founder.Stop(), joiner.Stop()))
}

type scene struct {
	*testing.T
	*launcher.Cluster
	ctx context.Context
	// What each member must answer: keys, hash, history, leases, users, limits and retained versions.
	want []string
}

// start runs one member.
func start(t *testing.T, options launcher.Options) *scene {
	options.Members = 1
	options.Flags = []string{"--log-reserve-bytes=1", "--bcrypt-cost=4", "--strict-reconfig-check=false",
		"--election-timeout=5000"} // so that a slow member causes no election
	cluster, err := launcher.StartWith(options)
	must.Succeed(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), launcher.Stretch(2*time.Minute))
	t.Cleanup(func() {
		cancel()
		defer cluster.End(t)
		for _, member := range cluster.Members {
			if err := errors.Join(member.Crashes(), release.LoggedDamage([]*launcher.Member{member})); err != nil {
				t.Error(err)
			}
		}
	})
	return &scene{T: t, Cluster: cluster, ctx: ctx}
}

func (s *scene) asRoot(member *launcher.Member, call func(*clientv3.Client) error) {
	s.Helper()
	client, err := release.Connect("root", member)
	must.Succeed(s, err)
	defer client.Close()
	must.Succeed(s, call(client))
}

func (s *scene) do(member *launcher.Member, operations ...clientv3.Op) {
	s.Helper()
	s.asRoot(member, func(client *clientv3.Client) error {
		for _, operation := range operations {
			if _, err := client.Do(s.ctx, operation); err != nil {
				return err
			}
		}
		return nil
	})
}

// write changes keys through each member, and compacts. Whether char has a sign depends on the
// processor, so the keys have bytes on both sides of 0x80.
func (s *scene) write() {
	for _, member := range s.Members {
		large := make([]byte, 70_000)
		for i := range large {
			large[i] = byte(rand.Uint32())
		}
		for _, key := range []string{"\x7f", "\x80", "\xff\xff"} {
			s.do(member, clientv3.OpPut(key+"small", string(large[:30])), clientv3.OpPut(key+"large", string(large)),
				clientv3.OpPut(key+"large", string(large[:2000])))
		}
		s.do(member, clientv3.OpPut("large", string(large)), clientv3.OpDelete("\x7fs", clientv3.WithRange("\x80s")))
	}
	s.asRoot(s.Member(0), func(client *clientv3.Client) error {
		left, err := client.Get(s.ctx, "\x7f", clientv3.WithFromKey())
		if err != nil {
			return err
		}
		if left.Count != 4 {
			return fmt.Errorf("a delete across 0x80 has left %d of 6 keys", left.Count)
		}
		_, err = client.Compact(s.ctx, left.Header.Revision-30, clientv3.WithCompactPhysical())
		return err
	})
	s.want = s.answersOf(s.Member(0))
	s.compare("after writes")
}

func (s *scene) answersOf(member *launcher.Member) []string {
	s.Helper()
	answers, err := olddata.Ask(s.ctx, "root", member)
	must.Succeed(s, err)
	// A join and a restore change the members.
	return append(slices.DeleteFunc(answers, func(line string) bool {
		return strings.HasPrefix(line, "member ")
	}), "the end")
}

func (s *scene) compare(when string) {
	s.Helper()
	for _, member := range s.Members {
		for i, got := range s.answersOf(member) {
			if got != s.want[i] {
				s.Fatalf("%s, answer %d of %s is\n  %s\nand not\n  %s", when, i+1, member.Name, got, s.want[i])
			}
		}
	}
	s.Logf("%s, %d answers are equal", when, len(s.want))
}

func (s *scene) restoreOn(build release.Build) {
	file := filepath.Join(s.TempDir(), "backup.db")
	s.Member(0).CatchUp(s)
	// The server makes the bytes, whichever client saves them.
	_, err := release.Current(s).Run("root", s.Member(0), "snapshot", "save", file)
	must.Succeed(s, err)
	restored := start(s.T, launcher.Options{Binary: build.Server,
		Prepare: func(c *launcher.Cluster, m *launcher.Member) error {
			_, err := build.Run("", m, "snapshot", "restore", file, "--name="+m.Name, "--data-dir="+m.DataDir(),
				"--initial-cluster="+c.InitialCluster(), "--initial-cluster-token="+c.Token(),
				"--initial-advertise-peer-urls="+m.PeerURL)
			return err
		}})
	restored.want = s.want
	restored.compare("after the restore")
	must.Succeed(s, restored.Member(0).Stop())
}

// releaseLog makes the only member delete its first segment of 64 MiB, so that it must send a
// snapshot. A put in a branch that is not taken fills the log, and leaves the state small.
func (s *scene) releaseLog() {
	member := s.Member(0)
	filler := clientv3.OpTxn(nil, nil, []clientv3.Op{clientv3.OpPut("filler", strings.Repeat("x", 1<<20))})
	s.do(member, slices.Repeat([]clientv3.Op{filler}, 66)...)
	// A clean stop flushes the state.
	must.Succeed(s, errors.Join(member.Stop(), member.Restart()))
	must.Happen(s, "the log is released", func() bool { return len(s.files(member, "log/0000000000000001.log")) == 0 })
}

func (s *scene) join(build release.Build) *launcher.Member {
	member, err := s.Extend(launcher.Place{})
	must.Succeed(s, err)
	member.UseBinary(build.Server)
	s.asRoot(s.Member(0), func(client *clientv3.Client) error {
		_, err := client.MemberAdd(s.ctx, []string{member.PeerURL})
		return err
	})
	must.Succeed(s, member.Restart())
	return member
}

func (s *scene) logs(member *launcher.Member, text string) {
	s.Helper()
	must.Happen(s, member.Name+" logs "+text, func() bool { return strings.Contains(member.Log(), text) })
}

func (s *scene) files(member *launcher.Member, pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(member.DataDir(), pattern))
	must.Succeed(s, err)
	return paths
}

// The property rocksdb.column.family.name of a table file. It shares its prefix with the one before.
var familyOfTable = regexp.MustCompile(`(?s)column\.family\.id.{4}name([a-z_]+)`)

// hasEachFamily checks that the test's data reach all families of store/engine/engine.h.
func (s *scene) hasEachFamily(member *launcher.Member) {
	missing := strings.Fields("datum deleted revision kept presence lease lease_key auth applied value replaced retained")
	// RocksDB may replace files meanwhile.
	must.Eventually(s, "table files", func(context.Context) error {
		for _, path := range s.files(member, "state-*/*.sst") {
			content, _ := os.ReadFile(path)
			if found := familyOfTable.FindSubmatch(content); found != nil {
				missing = slices.DeleteFunc(missing, func(name string) bool { return name == string(found[1]) })
			}
		}
		if len(missing) > 0 {
			return must.NotYet("the families %v have none", missing)
		}
		return nil
	})
}
