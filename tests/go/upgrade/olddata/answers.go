// SPDX-License-Identifier: Apache-2.0

package olddata

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"datum.dev/tests/launcher"
	"datum.dev/tests/upgrade/release"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The file in an archive with the answers of the server that wrote it.
const answersFile = "answers.txt"

// inquiry asks one member everything about its state, and changes nothing. Each answer is a line
// whose first word is its kind. The archives contain such lines, so their form must stay.
type inquiry struct {
	ctx      context.Context
	member   *launcher.Member
	client   *clientv3.Client
	revision int64
	lines    []string
}

// Ask logs in as `user`, unless it is empty.
func Ask(ctx context.Context, user string, member *launcher.Member) ([]string, error) {
	client, err := release.Connect(user, member)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	q := &inquiry{ctx: ctx, member: member, client: client}
	parts := []func() error{q.keys, q.history, q.leases, q.members}
	if user != "" {
		parts = append(parts, q.users, q.roles, q.limits, q.retained)
	}
	for _, part := range parts {
		if err := part(); err != nil {
			return nil, fmt.Errorf("%s: %w", member.Name, err)
		}
	}
	return q.lines, nil
}

func (q *inquiry) note(format string, values ...any) {
	q.lines = append(q.lines, fmt.Sprintf(format, values...))
}

func describe(kv *mvccpb.KeyValue) string {
	if kv == nil {
		return "none"
	}
	value := fmt.Sprintf("%q", kv.Value)
	if len(kv.Value) > 40 {
		value = fmt.Sprintf("(%d bytes, %.8x)", len(kv.Value), sha256.Sum256(kv.Value))
	}
	return fmt.Sprintf("%q=%s create=%d mod=%d version=%d lease=%d", kv.Key, value,
		kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
}

func (q *inquiry) keys() error {
	all, err := q.client.Get(q.ctx, "", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	q.revision = all.Header.Revision
	q.note("revision %d count=%d", q.revision, all.Count)
	for _, kv := range all.Kvs {
		q.note("key %s", describe(kv))
		// A single key is read in another way than a range.
		one, err := q.client.Get(q.ctx, string(kv.Key), clientv3.WithSerializable())
		if err != nil {
			return err
		}
		if len(one.Kvs) != 1 || describe(one.Kvs[0]) != describe(kv) {
			return fmt.Errorf("a range has %s, but a get has %v", describe(kv), one.Kvs)
		}
	}
	hash, err := q.client.HashKV(q.ctx, q.member.Endpoint(), q.revision)
	if err == nil {
		q.note("hash %x", hash.Hash)
	}
	return err
}

// history reads all keys at each revision that is not compacted, and then all events.
func (q *inquiry) history() error {
	oldest := q.revision
	for ; oldest > 0; oldest-- {
		all, err := q.client.Get(q.ctx, "", clientv3.WithPrefix(), clientv3.WithRev(oldest),
			clientv3.WithSerializable())
		if errors.Is(err, rpctypes.ErrCompacted) {
			break
		}
		if err != nil {
			return err
		}
		digest := sha256.New()
		for _, kv := range all.Kvs {
			fmt.Fprintln(digest, describe(kv))
		}
		q.note("at %d count=%d %.4x", oldest, all.Count, digest.Sum(nil))
	}
	oldest++
	q.note("compacted below %d", oldest)
	ctx, cancel := context.WithCancel(q.ctx)
	defer cancel()
	for response := range q.client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithPrevKV(),
		clientv3.WithRev(oldest+1)) {
		if err := response.Err(); err != nil {
			return err
		}
		last := int64(0)
		for _, event := range response.Events {
			q.note("event %v %s after %s", event.Type, describe(event.Kv), describe(event.PrevKv))
			last = event.Kv.ModRevision
		}
		if last == q.revision {
			return nil
		}
	}
	return fmt.Errorf("the watch has not reached revision %d", q.revision)
}

func (q *inquiry) leases() error {
	list, err := q.client.Leases(q.ctx)
	if err != nil {
		return err
	}
	first := len(q.lines)
	for _, listed := range list.Leases {
		lease, err := q.client.TimeToLive(q.ctx, listed.ID, clientv3.WithAttachedKeys())
		if err != nil {
			return err
		}
		slices.SortFunc(lease.Keys, slices.Compare)
		q.note("lease %d granted=%d alive=%v keys=%q", lease.ID, lease.GrantedTTL, lease.TTL > 0,
			lease.Keys)
	}
	slices.Sort(q.lines[first:])
	return nil
}

func (q *inquiry) members() error {
	list, err := q.client.MemberList(q.ctx)
	if err != nil {
		return err
	}
	for _, member := range list.Members {
		q.note("member %x of %x %s %v learner=%v", member.ID, list.Header.ClusterId, member.Name,
			member.PeerURLs, member.IsLearner)
	}
	return nil
}

func (q *inquiry) users() error {
	status, err := q.client.AuthStatus(q.ctx)
	if err != nil {
		return err
	}
	q.note("auth enabled=%v revision=%d", status.Enabled, status.AuthRevision)
	list, err := q.client.UserList(q.ctx)
	if err != nil {
		return err
	}
	for _, name := range list.Users {
		user, err := q.client.UserGet(q.ctx, name)
		if err != nil {
			return err
		}
		client, err := release.Connect(name, q.member)
		if err != nil {
			return fmt.Errorf("%s logs in: %w", name, err)
		}
		_, own := client.Get(q.ctx, name+"/key")
		_, foreign := client.Get(q.ctx, "foreign")
		client.Close()
		q.note("user %s roles=%v own=%v foreign=%v", name, user.Roles, own, foreign)
	}
	return nil
}

func (q *inquiry) roles() error {
	list, err := q.client.RoleList(q.ctx)
	if err != nil {
		return err
	}
	for _, name := range list.Roles {
		role, err := q.client.RoleGet(q.ctx, name)
		if err != nil {
			return err
		}
		var rights []string
		for _, right := range role.Perm {
			rights = append(rights,
				fmt.Sprintf("%v %q %q", right.PermType, right.Key, right.RangeEnd))
		}
		q.note("role %s %s", name, strings.Join(rights, ", "))
	}
	return nil
}

func (q *inquiry) retained() error {
	keys, err := q.client.Get(q.ctx, retainedPrefix, clientv3.WithPrefix())
	if err != nil || keys.Count == 0 { // the release has no retention
		return err
	}
	changes, err := release.History(q.ctx, q.client, retainedPrefix)
	for _, change := range changes {
		q.note("retained %s", change)
	}
	return err
}

func (q *inquiry) limits() error {
	limits, err := release.Limits(q.ctx, q.client)
	for _, limit := range limits {
		q.note("limit %v", limit)
	}
	return err
}
