// SPDX-License-Identifier: Apache-2.0

package config

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	firstPageKeys = 16
	pageKeysMax   = 2000
	pageBytes     = 4 << 20
)

// A follower makes the views of a Config. It uses one member at a time, and takes them in turn.
type follower struct {
	config *Config
	// Gets nil after a load, and the error after a refusal or a round without an answer.
	news chan<- error

	// Both count from the last watch that has worked.
	failures int
	told     causes
}

func isRefusal(err error) bool {
	return errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrPermissionDenied) ||
		errors.Is(err, rpctypes.ErrUserEmpty)
}

func (f *follower) run(life context.Context) {
	options := &f.config.options
	members := len(options.Endpoints)
	for turn := rand.IntN(members); ; turn++ {
		endpoint := options.Endpoints[turn%members]
		// On a slow link, a page may need more time.
		patience := options.Timeout * time.Duration(1+min(f.failures/members, 5))
		err := inSession(life, options, endpoint, patience, f.follow)
		if life.Err() != nil {
			return
		}
		f.failures++
		err = fmt.Errorf("config: %s: %w", endpoint, err)
		if f.told.isNew(endpoint, err) {
			f.config.report(err)
		}
		if f.failures >= members || isRefusal(err) {
			f.tell(err)
		}
		if view := f.config.View(); f.failures > members && view != nil && !view.stale {
			stale := *view
			stale.stale = true
			f.config.publish(&stale, nil)
		}
		// Applications must not all come back at the same moment.
		pause(life, rand.N(50*time.Millisecond<<min(f.failures/members, 5)))
	}
}

func (f *follower) tell(err error) {
	select {
	case f.news <- err:
	default:
	}
}

// follow begins with a load. The cluster may have been restored from a backup since the last
// session, and neither its id nor its revision need show that.
func (f *follower) follow(s *session) error {
	f.config.reporter.forget()
	for isFirst := true; ; isFirst = false {
		// This read is linearizable. It also fails if the user may not read the prefix.
		now, err := s.get(f.config.options.Prefix, clientv3.WithPrefix(), clientv3.WithLimit(1),
			clientv3.WithKeysOnly())
		if err != nil {
			return err
		}
		if isFirst {
			f.config.running.Go(func() { f.keepReporting(s) })
		}
		if err = f.load(s, now.Header.Revision); err == nil {
			err = f.watch(s)
		}
		if !errors.Is(err, rpctypes.ErrCompacted) {
			return err
		}
	}
}

// The application gets its changes also if the member takes no reports.
func (f *follower) keepReporting(s *session) {
	for told := (causes{}); ; {
		err := f.config.reporter.send(s.ctx, s.client.ActiveConnection())
		// If the session fails too, its own error is enough.
		pause(s.ctx, s.interval)
		if s.ctx.Err() != nil || status.Code(err) == codes.Unimplemented {
			return
		}
		if told.isNew("", err) {
			f.config.report(fmt.Errorf("config: the member takes no report: %w", err))
		}
	}
}

func (f *follower) load(s *session, revision int64) error {
	prefix := f.config.options.Prefix
	values := map[string]string{}
	from, end := max(prefix, "\x00"), clientv3.GetPrefixRangeEnd(prefix)
	for keys, more := firstPageKeys, true; more; {
		page, err := s.get(from, clientv3.WithRange(end), clientv3.WithRev(revision),
			clientv3.WithLimit(int64(keys)))
		if isTooLarge(err) && keys > 1 {
			keys = max(keys/8, 1)
			continue
		}
		if err != nil {
			return err
		}
		bytes := 1
		for _, datum := range page.Kvs {
			values[strings.TrimPrefix(string(datum.Key), prefix)] = string(datum.Value)
			bytes += len(datum.Key) + len(datum.Value)
			from = string(datum.Key) + "\x00"
		}
		keys, more = max(1, min(4*keys, pageKeysMax, int(int64(keys)*pageBytes/int64(bytes)))), page.More
	}
	var before map[string]string
	if view := f.config.View(); view != nil {
		before = view.values
	}
	view := &View{values: values, revision: revision, strict: f.config.options.Strict}
	s.unwatched(func() { f.config.publish(view, differences(before, values)) })
	f.tell(nil)
	return nil
}

func (f *follower) watch(s *session) error {
	// A watch that begins after the newest revision gets no progress. So this one repeats a revision.
	for response := range s.watch(f.config.options.Prefix, f.config.View().revision) {
		if err := response.Err(); err != nil {
			return err
		}
		f.failures = 0
		clear(f.told)
		s.patience.Store(int64(f.config.options.Timeout))
		s.unwatched(func() { f.take(&response) })
	}
	return errors.New("the watch has ended")
}

// A response has whole revisions.
func (f *follower) take(response *clientv3.WatchResponse) {
	before := f.config.View()
	after := *before
	var names []string
	for _, event := range response.Events {
		if event.Kv.ModRevision <= before.revision {
			continue
		}
		if names == nil {
			after.values = maps.Clone(before.values)
		}
		name := strings.TrimPrefix(string(event.Kv.Key), f.config.options.Prefix)
		names = append(names, name)
		if event.Type == clientv3.EventTypeDelete {
			delete(after.values, name)
		} else {
			after.values[name] = string(event.Kv.Value)
		}
		after.revision = event.Kv.ModRevision
	}
	if names != nil {
		slices.Sort(names)
		f.config.publish(&after, slices.Compact(names))
	}
}
