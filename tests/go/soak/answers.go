// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"datum.dev/tests/archive"
	"datum.dev/tests/launcher"
)

// question names a field of the response to a request.
type question struct {
	path, field string
	request     object
}

// 0 means the newest revision. A standby answers only serializable reads.
func keysAt(revision int64) question {
	return question{"/v3/kv/range", "kvs", object{"key": []byte("/"), "range_end": []byte("0"),
		"revision": revision, "with_writer": true, "serializable": true}}
}

var questions = map[string]question{
	"keys with their times and users": keysAt(0),
	"history without a rule":          {"/datum/v1/history", "changes", object{"key": largeFolder.key(0)}},
	// Older versions are being dropped.
	"retained history": {"/datum/v1/history", "changes",
		object{"key": retainedFolder.key(0), "limit": versionsRetained, "with_values": true}},
	"approvers":     {"/datum/v1/history", "changes", object{"key": []byte(reviewedKey), "limit": versionsRetained}},
	"policies":      {"/datum/v1/policy/list", "policies", object{}},
	"proposals":     {"/datum/v1/proposal/list", "proposals", object{"with_closed": true}},
	"open proposal": {"/datum/v1/proposal/show", "changes", object{"id": 1}},
	"rules":         {"/datum/v1/retention/list", "rules", object{}},
	"limits":        {"/datum/v1/limits/list", "limits", object{}},
	"leases":        {"/v3/lease/leases", "leases", object{}},
	"users":         {"/v3/auth/user/list", "users", object{}},
	"rights":        {"/v3/auth/role/get", "perm", object{"role": appUser}},
}

func checkSameAnswers(ctx context.Context, c *cluster, change action) error {
	before, err := answers(ctx, c.root, c.etcd)
	if err != nil {
		return err
	}
	if err := change(ctx, c); err != nil {
		return err
	}
	after, err := answers(ctx, c.root, c.etcd)
	if err != nil {
		return err
	}
	return compare(before, after)
}

func compare(want, got map[string]string) (err error) {
	for _, difference := range archive.Differences(want, got) {
		err = errors.Join(err, wrong("%s", difference))
	}
	return err
}

func answers(ctx context.Context, root launcher.Gateway, etcd *clientv3.Client) (map[string]string, error) {
	all, err := ask(ctx, root, questions)
	if err == nil {
		all["events"], err = describeEvents(ctx, root, etcd)
	}
	return all, err
}

func ask(ctx context.Context, root launcher.Gateway, questions map[string]question) (map[string]string, error) {
	all := map[string]string{}
	for name, each := range questions {
		var fields map[string]json.RawMessage
		if err := root.Call(ctx, each.path, each.request, &fields); err != nil {
			return nil, err
		}
		all[name] = string(fields[each.field])
	}
	return all, nil
}

func revisionsOf(ctx context.Context, root launcher.Gateway) (compacted, newest int64, err error) {
	var state struct {
		Header struct {
			Revision int64 `json:",string"`
		}
		Compacted int64 `json:"compact_revision,string"`
	}
	err = root.Call(ctx, "/datum/v1/retention/list", object{}, &state)
	return state.Compacted, state.Header.Revision, err
}

// describeEvents watches everything since the last compaction.
func describeEvents(ctx context.Context, root launcher.Gateway, etcd *clientv3.Client) (string, error) {
	compacted, newest, err := revisionsOf(ctx, root)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reached, hash := max(compacted, 1), sha256.New()
	responses := etcd.Watch(ctx, "/", clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(reached+1))
	for reached < newest {
		response := <-responses
		if len(response.Events) == 0 {
			return "", wrong("a watch ends at revision %d of %d: %v", reached, newest, response.Err())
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
	return fmt.Sprintf("after %d, through %d: %x", compacted, reached, hash.Sum(nil)), nil
}
