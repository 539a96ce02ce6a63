// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The directory is in the members' working directory.
const backupDirectory, backupsKept = "backups", 2

type backup struct {
	path        string
	began       time.Time
	directoryID string
}

func (c *cluster) backups() ([]backup, error) {
	paths, err := filepath.Glob(filepath.Join(c.Home(), backupDirectory, "*-*-*-*.db.age"))
	var all []backup
	for _, path := range paths {
		parts := strings.Split(filepath.Base(path), "-")
		began, err := time.Parse("20060102T150405Z", parts[1])
		if err != nil {
			return nil, err
		}
		all = append(all, backup{path, began, parts[2]})
	}
	return all, err
}

// backups checks that the members delete their old backups.
func backups() workload {
	return workload{name: "backups", check: func(_ context.Context, c *cluster) error {
		all, err := c.backups()
		counts := map[string]int{}
		for _, each := range all {
			// One is deleted only after the next is complete, and a kill can come in between.
			if counts[each.directoryID]++; counts[each.directoryID] > backupsKept+2 {
				return wrong("%s is one backup too many", each.path)
			}
		}
		return err
	}}
}

// restore replaces all data directories by the next scheduled backup. No answer may change.
func restore(ctx context.Context, c *cluster) error { return checkSameAnswers(ctx, c, restoreAll) }

func restoreAll(ctx context.Context, c *cluster) error {
	since, file := time.Now(), ""
	err := waitFor("a scheduled backup", func() (bool, error) {
		all, err := c.backups()
		for _, each := range all {
			if each.began.After(since) {
				file = each.path
			}
		}
		return file != "", err
	})
	if err != nil {
		return err
	}
	if err := replaceDirectories(ctx, c, "snapshot", "restore", file, "--identity-file="+c.archive.IdentityFile); err != nil {
		return err
	}
	// A cluster from a file does not take the archive by itself.
	return c.root.Call(ctx, "/datum/v1/archive/claim", object{}, nil)
}

// restoreFromArchive is restore with the newest moment of the archive.
func restoreFromArchive(ctx context.Context, c *cluster) error {
	if _, err := archiveAll(ctx, c); err != nil {
		return err
	}
	return checkSameAnswers(ctx, c, func(ctx context.Context, c *cluster) error {
		return replaceDirectories(ctx, c, c.archive.Command("restore")...)
	})
}

// replaceDirectories makes a new cluster with a command of datumctl.
func replaceDirectories(ctx context.Context, c *cluster, command ...string) error {
	c.timeline++
	c.standbyIsDisturbed = true // it closes its connections for a new timeline
	for _, member := range c.Members {
		if err := errors.Join(member.Kill9(), member.Wipe()); err != nil {
			return err
		}
	}
	for _, member := range c.Members {
		if err := c.archive.Restore(ctx, command, c.Cluster, member); err != nil {
			return err
		}
	}
	// Members leave the backups of their former directories alone.
	if err := errors.Join(os.RemoveAll(filepath.Join(c.Home(), backupDirectory)), c.RestartAll()); err != nil {
		return err
	}
	return errors.Join(c.Level(ctx), connect(ctx, c))
}
