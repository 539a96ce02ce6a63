// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

// restartAll does not wait for the members.
func (m *mixed) restartAll(build release.Build, flags ...string) {
	m.Helper()
	m.stopAll()
	for _, member := range m.Members {
		member.UseBinary(build.Server)
		must.Succeed(m, member.Launch(append(flags, "--auto-members=http://127.0.0.1:*")...))
	}
}

func (m *mixed) stopAll() {
	for _, member := range m.Members {
		if member.Running() {
			must.Succeed(m, member.Stop())
		}
	}
}

func (m *mixed) allHave(value string) {
	m.Helper()
	for _, member := range m.Members {
		must.Succeed(m, member.WaitReady(must.Patience))
		client := m.connect("root", member)
		must.Recover(m, "a get", func(ctx context.Context) error {
			got, err := client.Get(ctx, "key")
			if err == nil && (got.Count != 1 || string(got.Kvs[0].Value) != value) {
				m.Fatalf("%s has %v, want %q", member.Name, got.Kvs, value)
			}
			return err
		})
	}
}

func TestARestoreOfOldDirectoriesIsCompletedAndUndone(t *testing.T) {
	const formatOfRestores = 6
	m := start(t, 3)
	first, file := m.Member(0), filepath.Join(t.TempDir(), "saved.db")
	m.put(first, "key", "saved")
	must.Return[string](m)(m.old.Run("root", first, "snapshot", "save", file))
	m.put(first, "key", "later")
	flags := []string{"--restore-id=a", "--restore-from=" + file}
	if m.oldFormat >= formatOfRestores {
		// Without its client port, the member ends after its swap, and before the others have joined.
		m.stopAll()
		taken := must.Return[net.Listener](m)(net.Listen("tcp", first.Endpoint()))
		m.restartAll(m.old, flags...)
		must.Succeed(m, first.WaitEnd(must.Patience))
		must.Succeed(m, taken.Close())
		if !strings.Contains(first.LogOfThisProcess(), "cluster restored") {
			t.Fatal("the old release has not restored")
		}
	}
	m.restartAll(m.new, flags...)
	m.allHave("saved")
	m.restartAll(m.new, "--restore-id=undo", "--restore-from="+filepath.Join(first.DataDir(), "set-aside-before-a"))
	m.allHave("later")
}
