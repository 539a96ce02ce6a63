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

	clusterID uint64
	// The view is known to be that of this revision. 0: it must be loaded.
	revision int64
	// Sessions since the last one that was current.
	failures int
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
		// On a slow link, a large revision may need more time.
		patience := options.Timeout * time.Duration(1+min(f.failures/members, 5))
		err := inSession(life, options, endpoint, patience, f.follow)
		if life.Err() != nil {
			return
		}
		f.failures++
		err = fmt.Errorf("config: %s: %w", endpoint, err)
		if f.failures <= members {
			f.config.report(err)
		}
		if f.failures >= members || isRefusal(err) {
			f.tell(err)
		}
		if view := f.config.View(); f.failures > members && view != nil && !view.stale {
			f.config.publish(&View{view.values, view.revision, true}, nil)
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

func (f *follower) follow(s *session) error {
	for {
		// This read is linearizable. It also fails if the user may not read the prefix.
		now, err := s.get(f.config.options.Prefix, clientv3.WithPrefix(), clientv3.WithLimit(1),
			clientv3.WithKeysOnly())
		if err != nil {
			return err
		}
		// The cluster may have been restored from a backup.
		if f.revision == 0 || now.Header.ClusterId != f.clusterID || now.Header.Revision < f.revision {
			f.revision, f.clusterID = 0, now.Header.ClusterId
			err = f.load(s, now.Header.Revision)
		}
		if err == nil {
			err = f.watch(s, now.Header.Revision)
		}
		if !errors.Is(err, rpctypes.ErrCompacted) {
			return err
		}
		f.revision = 0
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
	f.revision = revision
	s.unwatched(func() { f.config.publish(&View{values, revision, false}, differences(before, values)) })
	f.tell(nil)
	return nil
}

// The view is current once it has reached the revision `current`.
func (f *follower) watch(s *session, current int64) error {
	// A watch that begins after the newest revision gets no progress. So this one repeats a revision.
	for response := range s.watch(f.config.options.Prefix, f.revision) {
		if err := response.Err(); err != nil {
			return err
		}
		s.unwatched(func() { f.take(&response, current) })
	}
	return errors.New("the watch has ended")
}

// A response has whole revisions.
func (f *follower) take(response *clientv3.WatchResponse, current int64) {
	before := f.config.View()
	after := *before
	var names []string
	known := f.revision
	for _, event := range response.Events {
		if event.Kv.ModRevision <= known {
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
		f.revision, after.revision = event.Kv.ModRevision, event.Kv.ModRevision
	}
	if response.IsProgressNotify() {
		f.revision = max(f.revision, response.Header.Revision)
	}
	if f.revision >= current {
		f.failures, after.stale = 0, false
	}
	if names != nil || after.stale != before.stale {
		slices.Sort(names)
		f.config.publish(&after, slices.Compact(names))
	}
}
