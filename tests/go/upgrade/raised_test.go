// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

// How long the tests watch for something that must not happen. Members dial and send many times in
// this period.
const watchTime = 4 * time.Second

// startRaised upgrades and raises an old cluster. It returns a copy of the directory of n3 that the
// old build has left.
func startRaised(t *testing.T) (*mixed, string) {
	m := start(t, 3)
	m.needsOlderFormat()
	m.put(m.Member(0), "before", "the raise")
	n3 := m.Member(2)
	must.Succeed(m, n3.Stop())
	copied := n3.DataDir() + ".copy"
	must.Succeed(m, exec.Command("cp", "-a", "--sparse=always", n3.DataDir(), copied).Run())
	m.replace(n3, m.new)
	m.replace(m.Member(0), m.new)
	m.replace(m.Member(1), m.new)
	must.Succeed(m, m.new.Raise("root", m.Members))
	m.lead(m.Member(0))
	return m, copied
}

func (m *mixed) hashFiles(member *launcher.Member) map[string]string {
	hashes, err := release.HashFiles(member)
	must.Succeed(m, err)
	return hashes
}

func (m *mixed) hasOnDisk(member *launcher.Member, text string) (found bool) {
	must.Succeed(m, release.EachFile(member, func(_ string, content []byte) {
		found = found || bytes.Contains(content, []byte(text))
	}))
	return found
}

func TestTheOldBuildLeavesARaisedDirectoryAlone(t *testing.T) {
	m, _ := startRaised(t)
	member := m.Member(2)
	// The kill comes first, so that no later start or clean stop can have marked the directory.
	for _, end := range []func() error{member.Kill9, member.Stop} {
		must.Succeed(m, end())
		before := m.hashFiles(member)
		member.UseBinary(m.old.Server)
		must.Succeed(m, member.Launch())
		must.Succeed(m, member.WaitEnd(must.Patience))
		said := member.LogOfThisProcess()
		if member.ExitCode() != 1 || m.oldFormat == 1 && !strings.Contains(said, "Is a directory") {
			t.Errorf("the old build exits with %d, and says: %s", member.ExitCode(), said)
		}
		if after := m.hashFiles(member); !maps.Equal(before, after) {
			t.Fatalf("the old build has changed files.\nbefore: %v\nafter: %v", before, after)
		}
		m.replace(member, m.new)
		m.equalHashes()
	}
}

func TestTheOldBuildGetsNothingOnACopyFromBeforeTheRaise(t *testing.T) {
	m, copied := startRaised(t)
	member := m.Member(2)
	must.Succeed(m, member.Stop())
	must.Succeed(m, member.Wipe())
	must.Succeed(m, os.Rename(copied, member.DataDir()))
	m.oldBuildGetsNothing(member)
}

func TestTheOldBuildGetsNothingOnAnEmptyDirectory(t *testing.T) {
	m, _ := startRaised(t)
	member := m.Member(2)
	must.Succeed(m, member.Stop())
	must.Succeed(m, member.Wipe())
	m.oldBuildGetsNothing(member)
}

// oldBuildGetsNothing runs the old build on n3 twice: while entries would do to catch up, and when
// it needs a snapshot.
func (m *mixed) oldBuildGetsNothing(member *launcher.Member) {
	const marker = "written-after-the-raise"
	n1, n2 := m.Member(0), m.Member(1)
	members := func() string {
		list, err := m.root[n1].MemberList(m.ctx)
		must.Succeed(m, err)
		return fmt.Sprint(list.Members)
	}
	listed := members()
	member.UseBinary(m.old.Server)
	for _, needsSnapshot := range []bool{false, true} {
		if needsSnapshot {
			m.releaseLog(n1, n2)
		}
		m.runOldBuild(member, marker)
		if m.hasOnDisk(member, marker) {
			m.Fatal("the old build has received entries")
		}
		if strings.Contains(member.LogOfThisProcess(), "snapshot transfer started") {
			m.Fatal("the old build has received a snapshot")
		}
		if now := members(); now != listed {
			m.Fatalf("the old build has changed the members from %s to %s", listed, now)
		}
	}
	// The new build gets both on the same directory. So the checks above look in the right places.
	m.replace(member, m.new)
	m.put(member, "after", marker)
	m.equalHashes()
	must.Eventually(m, "the new build logs a snapshot", func(context.Context) error {
		if said := member.LogOfThisProcess(); !strings.Contains(said, "snapshot transfer started") {
			return must.NotYet("it says: %s", said)
		}
		return nil
	})
	must.Succeed(m, member.Stop())
	if !m.hasOnDisk(member, marker) {
		m.Fatal("the marker is not in the files of a member that has received it")
	}
}

// runOldBuild writes the marker on both other members, until the old build has run for watchTime
// after it was turned away.
func (m *mixed) runOldBuild(member *launcher.Member, marker string) {
	must.Succeed(m, member.Launch())
	var refused time.Time
	must.Eventually(m, "the old build is refused, and keeps running", func(context.Context) error {
		m.put(m.Member(0), "after", marker)
		m.put(m.Member(1), "after", marker)
		running, said := member.Running(), member.LogOfThisProcess()
		switch {
		case !running && strings.Contains(said, "the data directory is an older copy"):
			// A heartbeat has told it so. It asks for a restart.
			must.Succeed(m, member.Launch())
			refused = time.Time{}
		case !running:
			m.Fatalf("the old build has ended: %s", said)
		case refused.IsZero() && strings.Contains(said, "knows only format"):
			refused = time.Now()
		case !refused.IsZero() && time.Since(refused) > watchTime:
			return nil
		}
		return must.NotYet("it says: %s", said)
	})
	must.Succeed(m, member.Kill9())
}
