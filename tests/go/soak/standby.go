// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"datum.dev/tests/archive"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

const roundsPerStandbyKill = 4

func startStandby(ctx context.Context, c *cluster) (err error) {
	if _, err := archiveAll(ctx, c); err != nil {
		return err
	}
	c.standby, err = c.archive.LaunchStandby(fmt.Sprint("--memory-bytes=", memoryBytes), "--log-reserve-bytes=1")
	if err != nil {
		return err
	}
	c.standbyIsDisturbed = true // its backup may be older than the users
	return checkStandby(ctx, c)
}

func killStandby(c *cluster) error {
	c.standbyIsDisturbed = true
	// A pin of the killed process would stop the expiry for longer than most runs last.
	return errors.Join(c.standby.Kill9(), os.RemoveAll(filepath.Join(c.archive.Folder(), "pins")), c.standby.Launch())
}

func waitForStandby(ctx context.Context, c *cluster) error {
	head, err := archiveAll(ctx, c)
	if err != nil {
		return err
	}
	isLevel := func(ctx context.Context) error {
		root, err := c.logIn(ctx, c.standby, "root")
		if err != nil {
			return err
		}
		defer root.Client.CloseIdleConnections()
		status, err := archive.StatusOf(ctx, root)
		if err == nil && (status.Timeline != head.Timeline || status.Revision < head.Revision) {
			return must.NotYet("the standby has %+v, and the archive %+v", status, head)
		}
		return err
	}
	if c.standbyIsDisturbed {
		isLevel = must.AcrossFault(stepPatience(), isLevel)
	}
	c.standbyIsDisturbed = false
	return must.Poll(ctx, isLevel)
}

// checkStandby requires the answers of the cluster.
func checkStandby(ctx context.Context, c *cluster) error {
	if err := waitForStandby(ctx, c); err != nil {
		return err
	}
	return compareStandby(ctx, c)
}

func compareStandby(ctx context.Context, c *cluster) error {
	root, err := c.logIn(ctx, c.standby, "root")
	if err != nil {
		return err
	}
	etcd, err := release.Connect(appUser, c.standby)
	if err != nil {
		return err
	}
	defer etcd.Close()
	want, wantErr := answers(ctx, c.root, c.etcd)
	got, gotErr := answers(ctx, root, etcd)
	if err := errors.Join(wantErr, gotErr); err != nil {
		return err
	}
	return compare(want, got)
}
