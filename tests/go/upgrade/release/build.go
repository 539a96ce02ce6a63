// SPDX-License-Identifier: Apache-2.0

// Package release has what the tests of upgrades share: the programs of one commit, and clients
// that work with every release.
package release

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// Build has the absolute paths of the programs of one commit.
type Build struct {
	Server   string
	Datumctl string
}

// In returns the build in a directory that tools/dev has made for a commit.
func In(directory string) Build {
	return Build{filepath.Join(directory, "server"), filepath.Join(directory, "datumctl")}
}

// Current returns the build of the working tree.
func Current(t testing.TB) Build {
	t.Helper()
	return Build{Path(t, launcher.ServerVariable), Path(t, "DATUMCTL")}
}

// Path returns the value of an environment variable that the test cannot do without.
func Path(t testing.TB, variable string) string {
	t.Helper()
	path := os.Getenv(variable)
	if !filepath.IsAbs(path) {
		t.Fatalf("%s must be an absolute path, but it is %q", variable, path)
	}
	return path
}

// NewestFormat returns the newest format that the server knows. It is 1 if the server names none.
func (b Build) NewestFormat() (int, error) {
	output, err := exec.Command(b.Server, "--version").Output()
	if err != nil {
		return 0, fmt.Errorf("%s --version: %w", b.Server, err)
	}
	found := regexp.MustCompile(`(?m)^Formats: \d+ to (\d+)$`).FindSubmatch(output)
	if found == nil {
		return 1, nil
	}
	return strconv.Atoi(string(found[1]))
}

// Run runs datumctl, and returns all its output. Without a user, it does not log in.
func (b Build) Run(user string, member *launcher.Member, arguments ...string) (string, error) {
	ctl := member.Datumctl()
	ctl.Binary = b.Datumctl
	if user != "" {
		ctl.Flags = []string{"--user=" + user + ":" + launcher.Password}
	}
	return ctl.Run(arguments...)
}

// Status is the output of `datumctl cluster status`.
type Status struct {
	Format  int
	Members []struct {
		Name         string
		NewestFormat int `json:"newest_format"`
	}
}

// Status asks this member for the formats of the cluster and of its members.
func (b Build) Status(user string, member *launcher.Member) (Status, error) {
	var status Status
	output, err := b.Run(user, member, "cluster", "status", "-w", "json")
	if err == nil {
		err = json.Unmarshal([]byte(output), &status)
	}
	return status, err
}

// Raise runs `datumctl cluster upgrade`, and waits until all members report the newest format. The
// command is repeated, because it refuses until the members have connected to each other.
func (b Build) Raise(user string, members []*launcher.Member) error {
	newest, err := b.NewestFormat()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), must.Patience)
	defer cancel()
	return must.Poll(ctx, func(context.Context) error {
		if _, err := b.Run(user, members[0], "cluster", "upgrade"); err != nil {
			if strings.Contains(err.Error(), "the cluster stays at format") {
				return must.NotYet("%w", err)
			}
			return err
		}
		for _, member := range members {
			status, err := b.Status(user, member)
			if err != nil {
				return err
			}
			if status.Format != newest {
				return must.NotYet("%s has format %d, not %d", member.Name, status.Format, newest)
			}
		}
		return nil
	})
}
