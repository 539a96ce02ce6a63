// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"
)

// The directory is in the members' working directory.
const backupDirectory, backupsKept = "backups", 2

type backup struct {
	path        string
	began       time.Time
	directoryID string
}

func (c *cluster) backups() ([]backup, error) {
	paths, err := filepath.Glob(filepath.Join(c.Home(), backupDirectory, "*-*-*-*.db"))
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
	for _, member := range c.Members {
		if err := errors.Join(member.Kill9(), member.Wipe()); err != nil {
			return err
		}
	}
	for _, member := range c.Members {
		output, err := exec.CommandContext(ctx, c.datumctl, "snapshot", "restore", file,
			"--name="+member.Name, "--data-dir="+member.DataDir(), "--initial-cluster="+c.InitialCluster(),
			"--initial-cluster-token="+c.Token(), "--initial-advertise-peer-urls="+member.PeerURL).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, output)
		}
		if err := checkReports("datumctl", string(output)); err != nil {
			return err
		}
	}
	// Members leave the backups of their former directories alone.
	if err := errors.Join(os.RemoveAll(filepath.Dir(file)), c.RestartAll()); err != nil {
		return err
	}
	return errors.Join(c.Level(ctx), connect(ctx, c))
}

// question names a field of the response to a request.
type question struct {
	path, field string
	request     object
}

var questions = map[string]question{
	"keys with their times and users": {"/v3/kv/range", "kvs",
		object{"key": []byte("/"), "range_end": []byte("0"), "with_writer": true}},
	"history without a rule": {"/datum/v1/history", "changes", object{"key": largeFolder.key(0)}},
	// Older versions are being dropped.
	"retained history": {"/datum/v1/history", "changes",
		object{"key": retainedFolder.key(0), "limit": versionsRetained, "with_values": true}},
	"rules":  {"/datum/v1/retention/list", "rules", object{}},
	"limits": {"/datum/v1/limits/list", "limits", object{}},
	"leases": {"/v3/lease/leases", "leases", object{}},
	"users":  {"/v3/auth/user/list", "users", object{}},
	"rights": {"/v3/auth/role/get", "perm", object{"role": appUser}},
}

func checkSameAnswers(ctx context.Context, c *cluster, change action) error {
	before, err := answers(ctx, c)
	if err != nil {
		return err
	}
	if err := change(ctx, c); err != nil {
		return err
	}
	after, err := answers(ctx, c)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if was, is := before[name], after[name]; was != is {
			same := 0
			for same < min(len(was), len(is)) && was[same] == is[same] {
				same++
			}
			from := max(0, same-40)
			err = errors.Join(err, wrong("%s: `%.120s` became `%.120s`", name, was[from:], is[from:]))
		}
	}
	return err
}

func answers(ctx context.Context, c *cluster) (all map[string]string, err error) {
	all = map[string]string{}
	for name, each := range questions {
		var fields map[string]json.RawMessage
		if err := c.root.Call(ctx, each.path, each.request, &fields); err != nil {
			return nil, err
		}
		all[name] = string(fields[each.field])
	}
	all["events"], err = describeEvents(ctx, c)
	return all, err
}

// describeEvents watches everything since the last compaction.
func describeEvents(ctx context.Context, c *cluster) (string, error) {
	var state struct {
		Header struct {
			Revision int64 `json:",string"`
		}
		Compacted int64 `json:"compact_revision,string"`
	}
	if err := c.root.Call(ctx, "/datum/v1/retention/list", object{}, &state); err != nil {
		return "", err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reached, hash := max(state.Compacted, 1), sha256.New()
	responses := c.etcd.Watch(ctx, "/", clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(reached+1))
	for reached < state.Header.Revision {
		response := <-responses
		if len(response.Events) == 0 {
			return "", wrong("a watch ends at revision %d of %d: %v", reached, state.Header.Revision, response.Err())
		}
		for _, event := range response.Events {
			encoded, err := proto.Marshal(event)
			if err != nil {
				return "", err
			}
			hash.Write(encoded)
			reached = event.Kv.ModRevision
		}
	}
	return fmt.Sprintf("after %d, through %d: %x", state.Compacted, reached, hash.Sum(nil)), nil
}
