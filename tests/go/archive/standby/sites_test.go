// SPDX-License-Identifier: Apache-2.0

// Package standby tests a primary and its standby, with an archive in a folder.
package standby

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// A site reaches the archive through a link of its own, so that a test can cut it off alone.
type site struct {
	*launcher.Cluster
	t      *testing.T
	client *clientv3.Client
	folder string
	link   string
}

func startSite(t *testing.T, folder string, members int, flag string, flags ...string) *site {
	t.Helper()
	return startPrepared(t, folder, members, nil, flag, flags...)
}

// A preparation makes a member's data directory.
type preparation func(*launcher.Cluster, *launcher.Member) error

func startPrepared(t *testing.T, folder string, members int, prepare preparation, flag string, flags ...string) *site {
	t.Helper()
	s := &site{t: t, folder: folder, link: filepath.Join(t.TempDir(), "mount")}
	s.mount()
	s.Cluster = must.Return[*launcher.Cluster](t)(launcher.StartWith(launcher.Options{Members: members,
		Binary: launcher.ServerBinary(), Flags: append(flags, flag+"="+s.url()), Prepare: prepare}))
	s.EndWith(t)
	s.client = must.Return[*clientv3.Client](t)(s.Connect(s.Endpoints()...))
	t.Cleanup(func() { s.client.Close() })
	return s
}

func startSites(t *testing.T, members int, flags ...string) (primary, standby *site) {
	t.Helper()
	t.Parallel()
	primary = startSite(t, t.TempDir(), members, "--archive-url", flags...)
	return primary, primary.newStandby()
}

func (s *site) newStandby() *site { return startSite(s.t, s.folder, 1, "--standby-of") }
func (s *site) url() string       { return "file://" + s.link + "/archive" }
func (s *site) mount()            { must.Succeed(s.t, os.Symlink(s.folder, s.link)) }
func (s *site) unmount()          { must.Succeed(s.t, os.Remove(s.link)) }

// restoring prepares a member with a command of datumctl.
func restoring(command ...string) preparation {
	return func(c *launcher.Cluster, m *launcher.Member) error {
		line := slices.Concat(command, []string{"--name=" + m.Name, "--data-dir=" + m.DataDir(),
			"--initial-cluster=" + c.InitialCluster(), "--initial-cluster-token=" + c.Token(),
			"--initial-advertise-peer-urls=" + m.PeerURL})
		_, err := launcher.Datumctl{}.Run(line...)
		return err
	}
}

// copyDirectory does not write the zeros at the end of log segments.
func copyDirectory(from, to string) error {
	return exec.Command("cp", "-a", "--sparse=always", from, to).Run()
}

func (s *site) fromArchive(flags ...string) preparation {
	return restoring(append([]string{"archive", "restore", "file://" + s.folder + "/archive"}, flags...)...)
}

// beside starts a cluster with the same archive, on other addresses.
func (s *site) beside(prepare preparation) *site {
	return startPrepared(s.t, s.folder, 1, prepare, "--archive-url")
}

// lose kills all members, and deletes their data.
func (s *site) lose() {
	for _, member := range s.Members {
		must.Succeed(s.t, member.Kill9())
		must.Succeed(s.t, member.Wipe())
	}
}

// putArchived returns when the write can be restored.
func (s *site) putArchived(value string) int64 {
	s.t.Helper()
	s.awaits("Recoverable from: revision", "archive", "status")
	revision := s.put(value)
	s.awaits(fmt.Sprint("Archived: revision ", revision, " "), "archive", "status")
	return revision
}

func (s *site) try(arguments ...string) (string, error) {
	return s.Member(0).Datumctl().Run(arguments...)
}

// says runs datumctl, which must succeed and print the text.
func (s *site) says(text string, arguments ...string) {
	s.t.Helper()
	if output, err := s.try(arguments...); err != nil || !strings.Contains(output, text) {
		s.t.Fatalf("%q does not say %q: %v: %s", arguments, text, err, output)
	}
}

func (s *site) refuses(text string, arguments ...string) {
	s.t.Helper()
	if output, err := s.try(arguments...); err == nil || !strings.Contains(output, text) {
		s.t.Fatalf("%q is not refused with %q: %s", arguments, text, output)
	}
}

// awaits waits for the text, also while the server starts its parts again.
func (s *site) awaits(text string, arguments ...string) {
	s.t.Helper()
	must.Eventually(s.t, text, func(context.Context) error {
		if output, _ := s.try(arguments...); !strings.Contains(output, text) {
			return must.NotYet("%s", output)
		}
		return nil
	})
}

func (s *site) awaitsValue(value string) {
	s.t.Helper()
	s.awaits("key\n"+value+"\n", "get", "key", "--consistency=s")
}

func (s *site) put(value string, options ...clientv3.OpOption) int64 {
	s.t.Helper()
	response, err := s.client.Put(s.t.Context(), "key", value, options...)
	must.Succeed(s.t, err)
	return response.Header.Revision
}
