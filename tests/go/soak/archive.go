// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"time"

	"datum.dev/tests/archive"
	"datum.dev/tests/launcher"
	"datum.dev/tests/upgrade/release"
)

// Reading the whole archive takes seconds, so not each round does it.
const roundsPerRestore = 3

// It is short, so that objects expire during the run.
func archiveWindow() time.Duration { return launcher.Stretch(20 * time.Second) }

func archiveFlags(a *archive.Archive) []string {
	return append(a.Flags(), fmt.Sprint("--archive-window=", archiveWindow()),
		fmt.Sprint("--archive-backup-interval=", archiveWindow()))
}

func newArchive(options Options) (*archive.Archive, error) {
	a, err := archive.New(release.Build{Server: options.Server, Datumctl: options.Datumctl})
	if err != nil {
		return nil, err
	}
	if err := a.Encrypt(); err != nil {
		a.Close()
		return nil, err
	}
	return a, nil
}

// archiveAll waits until the archive has all entries. It writes, because some have no revision.
func archiveAll(ctx context.Context, c *cluster) (archive.Status, error) {
	mark, err := c.etcd.Put(ctx, "/archived", "")
	if err != nil {
		return archive.Status{}, err
	}
	status, err := archive.WaitFor(ctx, c.root, mark.Header.Revision)
	if err == nil && (status.Gaps > 0 || status.Timeline != c.timeline || !status.Encrypted) {
		err = wrong("the archive should be encrypted, in timeline %d and without a gap: %+v", c.timeline, status)
	}
	return status, err
}

func (s *soak) checkArchive(ctx context.Context, c *cluster) error {
	if s.rounds++; s.rounds%roundsPerRestore != 1 {
		return nil
	}
	if err := checkRandomMoment(ctx, c, s.random); err != nil {
		return err
	}
	if err := verifyArchive(ctx, c); err != nil {
		return err
	}
	// The rate of writes is bounded, so a bounded age bounds the size.
	return waitFor("old objects to expire", func() (bool, error) {
		bytes, age, err := measureArchive(c.archive)
		if err != nil {
			return false, err
		}
		if age > 3*archiveWindow() {
			// Without writes, the archive notes only each minute that time has passed.
			_, err = archiveAll(ctx, c)
			return false, err
		}
		s.options.Print("the archive has %d MiB from %v", bytes>>20, age.Round(time.Second))
		return true, nil
	})
}

func verifyArchive(ctx context.Context, c *cluster) error {
	if _, err := c.archive.Verify(ctx); err != nil {
		return wrong("%v", err)
	}
	return nil
}

// checkRandomMoment restores one of the revisions that the cluster has not compacted yet.
func checkRandomMoment(ctx context.Context, c *cluster, random *rand.Rand) error {
	status, err := archiveAll(ctx, c)
	if err != nil {
		return err
	}
	compacted, newest, err := revisionsOf(ctx, c.root)
	if err != nil {
		return err
	}
	oldest := max(compacted, status.RecoverableFrom)
	revision := oldest + int64(random.Float64()*float64(newest-oldest))
	restored, err := c.archive.StartRestored(ctx, c.archive.Command("restore", fmt.Sprint("--to=", revision)), 1)
	if err != nil {
		return err
	}
	defer restored.Close()
	root, err := c.logIn(ctx, restored.Member(0), "root")
	if err != nil {
		return err
	}
	name := fmt.Sprint("the keys of revision ", revision)
	want, wantErr := ask(ctx, c.root, map[string]question{name: keysAt(revision)})
	// A short lease may have ended in the restored cluster already, but nothing may be newer.
	newer := keysAt(0)
	newer.request["min_mod_revision"] = revision + 1
	got, gotErr := ask(ctx, root, map[string]question{name: keysAt(revision), "newer keys": newer})
	if err := errors.Join(wantErr, gotErr, checkNoDeleteAfter(ctx, root, revision), stopAll(restored.Members), checkProcesses(restored.Members)); err != nil {
		return err
	}
	want["newer keys"] = ""
	return compare(want, got)
}

// checkNoDeleteAfter leaves out the keys with a lease.
func checkNoDeleteAfter(ctx context.Context, root launcher.Gateway, revision int64) error {
	var counts [2]int
	for i, keys := range []question{keysAt(revision), keysAt(0)} {
		var answer struct{ Kvs []struct{ Lease string } }
		if err := root.Call(ctx, "/v3/kv/range", keys.request, &answer); err != nil {
			return err
		}
		for _, datum := range answer.Kvs {
			if datum.Lease == "" {
				counts[i]++
			}
		}
	}
	if counts[0] != counts[1] {
		return fmt.Errorf("revision %d has %d keys, but its restore has %d", revision, counts[0], counts[1])
	}
	return nil
}

// measureArchive returns the size of all objects, and the age of the oldest one.
func measureArchive(a *archive.Archive) (bytes int64, age time.Duration, err error) {
	err = filepath.Walk(a.Folder(), func(_ string, info fs.FileInfo, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist): // it has just expired
		case err != nil:
			return err
		case info.Name() == "_unfinished": // what a killed member has left stays for a day
			return filepath.SkipDir
		case !info.IsDir():
			bytes, age = bytes+info.Size(), max(age, time.Since(info.ModTime()))
		}
		return nil
	})
	return bytes, age, err
}
