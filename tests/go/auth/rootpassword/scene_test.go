// SPDX-License-Identifier: Apache-2.0

// Package rootpassword tests --root-password-file, and --password-file of datumctl.
package rootpassword

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const (
	first    = "first-s3cret"
	second   = "second-s3cret"
	asFirst  = "--user=root:" + first
	asSecond = "--user=root:" + second
	inEffect = "root password file in effect"
)

// A scene is a cluster whose members have a password file each.
type scene struct {
	*testing.T
	*launcher.Cluster
	variables []string // of datumctl
	input     string   // of datumctl
}

// newScene starts the members without the flag.
func newScene(t *testing.T, members int) *scene {
	t.Parallel()
	// With this timeout, a busy machine causes no election.
	return &scene{T: t, Cluster: launcher.ForTest(t, members, "--bcrypt-cost=4", "--election-timeout=2000")}
}

func (s *scene) file(member *launcher.Member) string {
	return filepath.Join(s.Home(), member.Name+".password")
}

// write swaps a link, as Kubernetes does.
func (s *scene) write(member *launcher.Member, content string) {
	target := filepath.Join(s.TempDir(), "password")
	must.Succeed(s, os.WriteFile(target, []byte(content), 0o600))
	must.Succeed(s, os.Symlink(target, s.file(member)+".new"))
	must.Succeed(s, os.Rename(s.file(member)+".new", s.file(member)))
}

// giveFlag leaves the members stopped.
func (s *scene) giveFlag(members ...*launcher.Member) {
	for _, member := range members {
		if member.Running() {
			must.Succeed(s, member.Kill9())
		}
		s.write(member, first+"\n")
		member.AddFlags("--root-password-file=" + s.file(member))
	}
}

func (s *scene) restartWithFlag() {
	s.giveFlag(s.Members...)
	must.Succeed(s, s.RestartAll())
}

func (s *scene) logs(member *launcher.Member, times int, text string) {
	s.Helper()
	must.Happen(s, member.Name+" logs "+text, func() bool {
		return strings.Count(member.LogOfThisProcess(), text) >= times
	})
}

// try runs datumctl with the words of the line, for the first member.
func (s *scene) try(line string) (string, error) {
	variables := append([]string{"ETCDCTL_ENDPOINTS=" + s.Member(0).ClientURL}, s.variables...)
	return launcher.Datumctl{Environment: variables, Input: s.input}.Run(strings.Fields(line)...)
}

func (s *scene) run(line string) string {
	s.Helper()
	output, err := s.try(line)
	if err != nil {
		s.Fatalf("%s: %v: %s", line, err, output)
	}
	return output
}

func (s *scene) runsSoon(line string) {
	s.Helper()
	must.Eventually(s, line, func(context.Context) error {
		if output, err := s.try(line); err != nil {
			return must.NotYet("%s", output)
		}
		return nil
	})
}

func (s *scene) refuses(line, cause string) {
	s.Helper()
	if output, err := s.try(line); err == nil || !strings.Contains(output, cause) {
		s.Fatalf("%s is not refused with %q: %s", line, cause, output)
	}
}

// isGuarded checks that the first password is needed, and is that of an administrator.
func (s *scene) isGuarded() {
	s.Helper()
	s.refuses("get key", "user name is empty")
	s.run(asFirst + " user list")
}
