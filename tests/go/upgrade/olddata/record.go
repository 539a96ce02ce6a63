// SPDX-License-Identifier: Apache-2.0

package olddata

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"datum.dev/tests/launcher"
	"datum.dev/tests/upgrade/release"
)

const (
	backupArchive = "backup.tar.xz"
	backupFile    = "backup.db"
)

// A sample is one archive of data directories.
type sample struct {
	archive string
	members int
	killed  bool
}

var samples = []sample{
	{"one-stopped.tar.xz", 1, false},
	{"one-killed.tar.xz", 1, true},
	{"three-stopped.tar.xz", 3, false},
	{"three-killed.tar.xz", 3, true},
}

// The user of each half of the content.
var tenants = []string{"ann", "bob"}

// RocksDB writes the host name into its files, so the server gets a neutral one.
var withoutHostName = []string{"unshare", "--map-root-user", "--uts", "sh", "-c",
	`hostname datum && exec "$@"`, "sh"}

// Record runs the build, and writes all its archives to the directory.
func Record(ctx context.Context, build release.Build, directory string) error {
	addresses, err := reserveAddresses(ctx)
	if err != nil {
		return err
	}
	defer addresses.Close()
	for _, one := range samples {
		if err := one.record(ctx, build, directory); err != nil {
			return fmt.Errorf("%s: %w", one.archive, err)
		}
	}
	return nil
}

func (s sample) record(ctx context.Context, build release.Build, directory string) error {
	home, err := os.MkdirTemp("", "datum-record-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(home)
	cluster := clusterIn(home, build.Server, s.members)
	defer cluster.Close()
	for _, member := range cluster.Members {
		member.Place.Prefix = withoutHostName
	}
	user, err := Fill(ctx, build, cluster)
	if err != nil {
		return err
	}
	var answers []string
	for i, member := range cluster.Members {
		own, err := Ask(ctx, user, member)
		if err != nil {
			return err
		}
		if i > 0 && !slices.Equal(own, answers) {
			return fmt.Errorf("%s answers differently", member.Name)
		}
		answers = own
	}
	if s == samples[0] {
		if err := recordBackup(build, user, cluster.Member(0), answers, directory); err != nil {
			return err
		}
	}
	end := (*launcher.Member).Stop
	if s.killed {
		end = (*launcher.Member).Kill9
	}
	err = errors.Join(endAll(cluster, end), release.LoggedDamage(cluster.Members))
	for _, member := range cluster.Members {
		err = errors.Join(err, os.Remove(member.LogPath()))
	}
	if err := errors.Join(err, writeAnswers(home, answers)); err != nil {
		return err
	}
	return pack(home, filepath.Join(directory, s.archive))
}

// Fill writes the content, and returns the user who may read it. A clean stop after the first half
// flushes the state. After a kill, the second half is only in the log.
func Fill(ctx context.Context, build release.Build, cluster *launcher.Cluster) (string, error) {
	user := ""
	for half, tenant := range tenants {
		if err := endAll(cluster, (*launcher.Member).Stop); err != nil {
			return "", err
		}
		if err := cluster.RestartAll(); err != nil {
			return "", err
		}
		if half == 0 {
			on, err := turnOnAuthentication(ctx, build, cluster)
			if err != nil {
				return "", err
			}
			if on {
				user = "root"
			}
		}
		client, err := release.Connect(user, cluster.Member(0))
		if err != nil {
			return "", err
		}
		if user != "" {
			err = errors.Join(writeTenant(ctx, build, cluster.Member(0), client, tenant),
				writeRetained(build, cluster.Member(0), half))
		}
		if err := errors.Join(err, writeKeys(ctx, client, half), client.Close()); err != nil {
			return "", err
		}
	}
	return user, nil
}

func recordBackup(build release.Build, user string, member *launcher.Member, answers []string,
	directory string) error {
	home, err := os.MkdirTemp("", "datum-record-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(home)
	_, err = build.Run(user, member, "snapshot", "save", filepath.Join(home, backupFile))
	if err := errors.Join(err, writeAnswers(home, answers)); err != nil {
		return err
	}
	return pack(home, filepath.Join(directory, backupArchive))
}

func writeAnswers(home string, answers []string) error {
	text := strings.Join(answers, "\n")
	return os.WriteFile(filepath.Join(home, answersFile), []byte(text), 0o644)
}
