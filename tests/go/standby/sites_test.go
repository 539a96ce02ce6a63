// SPDX-License-Identifier: Apache-2.0

// Package standby tests a primary and its standby, with an archive in a folder.
package standby

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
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
	s := &site{t: t, folder: folder, link: filepath.Join(t.TempDir(), "mount")}
	s.mount()
	s.Cluster = launcher.ForTest(t, members, append(flags, flag+"="+s.url())...)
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

func (s *site) try(arguments ...string) (string, error) {
	line := append([]string{"--command-timeout=1m", "--dial-timeout=20s",
		"--endpoints=" + s.Member(0).Endpoint()}, arguments...)
	output, err := exec.Command(os.Getenv("DATUMCTL"), line...).CombinedOutput()
	return string(output), err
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
