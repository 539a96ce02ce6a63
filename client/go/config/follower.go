// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"datum.dev/client/go/applicationspb"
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
	// Wakes Open. It gets nil after a load, and the error when all endpoints have failed.
	news chan<- error

	// These three are reset when a watch works on a cluster in charge (no standby, and not fenced).
	failures int
	told     causes
	round    round
}

// A round is what the follower has learned from its failures since it last fell back.
type round struct {
	asked   int
	standby string
	refusal error
}

func isRefusal(err error) bool {
	return errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrPermissionDenied) ||
		errors.Is(err, rpctypes.ErrUserEmpty)
}

func (f *follower) run(life context.Context) {
	options := &f.config.options
	members := len(options.Endpoints)
	for turn := rand.IntN(members); ; {
		endpoint := options.Endpoints[turn%members]
		err := inSession(life, options, endpoint, f.patience(), f.follow)
		if life.Err() != nil {
			return
		}
		f.fail(endpoint, err)
		if f.mayFallBack() {
			turn = f.fallBack(life)
		} else {
			turn++
		}
		// Applications must not all come back at the same moment.
		pause(life, rand.N(50*time.Millisecond<<min(f.failures/members, 5)))
	}
}

// patience is the timeout. It grows with failures, because a page may need longer on a slow link.
func (f *follower) patience() time.Duration {
	options := &f.config.options
	return options.Timeout * time.Duration(1+min(f.failures/len(options.Endpoints), 5))
}

func (f *follower) fail(endpoint string, err error) {
	members := len(f.config.options.Endpoints)
	f.failures++
	f.round.asked++
	if errors.Is(err, errStandby) {
		f.round.standby = endpoint
	} else if err = f.told.reportOnce(f.config, endpoint, err); isRefusal(err) {
		// A refused login counts only after all endpoints were asked: a standby or a fenced cluster
		// may have outdated users.
		f.round.refusal = err
	}
	if view := f.config.stored.Load(); f.failures > members && view != nil && !view.stale {
		stale := *view
		stale.stale = true
		f.config.publish(&stale, nil)
	}
	if f.failures >= members && !f.mayFallBack() {
		f.tell(cmp.Or(f.round.refusal, err))
	}
}

func (f *follower) mayFallBack() bool {
	if f.round.standby == "" || f.round.asked < len(f.config.options.Endpoints) {
		return false
	}
	if view := f.config.stored.Load(); view != nil {
		return view.stale
	}
	// A password that only the standby still takes must not start the application.
	return f.round.refusal == nil
}

// fallBack follows standbys until a cluster in charge answers. It returns the turn of that endpoint.
func (f *follower) fallBack(life context.Context) int {
	standby := f.round.standby
	f.round = round{}
	probers := startProbers(life, f.config, f.patience(), f.told)
	for probers.search.Err() == nil {
		f.told.reportOnce(f.config, standby, errors.New("no cluster in charge answers, so this standby is used"))
		err := inSession(probers.search, &f.config.options, standby, f.patience(), f.followStandby)
		if probers.search.Err() != nil {
			break
		}
		f.failures++
		f.tell(f.told.reportOnce(f.config, standby, err))
		select {
		case standby = <-probers.standbys:
		case <-probers.search.Done():
		}
	}
	return probers.result()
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
	report := sync.OnceFunc(func() { f.config.running.Go(func() { f.keepReporting(s) }) })
	for {
		revision, err := s.newestRevision(f.config.options.Prefix)
		if err != nil {
			return err
		}
		// The very first report may bring a trial, which needs the keys.
		if f.config.stored.Load() != nil {
			report()
		}
		if err := f.loadAndWatch(s, revision, report); !errors.Is(err, rpctypes.ErrCompacted) {
			return err
		}
	}
}

// followStandby sends no reports, because nobody waits for them there.
func (f *follower) followStandby(s *session) error {
	s.stale = true
	for {
		revision, err := s.newestRevision(f.config.options.Prefix)
		if err != nil {
			return err
		}
		if revision < f.config.knownRevision() {
			f.tell(errors.New("the standby is behind the cache file"))
			s.unwatched(func() { rest(s.ctx) })
			continue
		}
		if err := f.loadAndWatch(s, revision, func() {}); !errors.Is(err, rpctypes.ErrCompacted) {
			return err
		}
	}
}

// The application gets its changes also if the member takes no reports.
func (f *follower) keepReporting(s *session) {
	for told := (causes{}); ; {
		err := f.config.reporter.send(s.ctx, s.client.ActiveConnection(), f.config.takeTrial)
		// Pause first: if the session fails too, its own error is enough.
		pause(s.ctx, s.interval)
		// End the trial, because without the Report call no abort of the rollout would arrive.
		f.config.takeTrial(s.ctx, &applicationspb.Trial{})
		if s.ctx.Err() != nil || status.Code(err) == codes.Unimplemented {
			return
		}
		if told.isNew("", err) {
			f.config.report(fmt.Errorf("config: the member takes no report: %w", err))
		}
	}
}

func (f *follower) load(s *session, revision int64) error {
	// At the start, do not wait for a rate limit until each member has failed once, so that Open
	// can use the cache file.
	s.waitsForLimit = f.config.stored.Load() != nil || f.failures >= len(f.config.options.Endpoints)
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
	if view := f.config.stored.Load(); view != nil {
		before = view.values
	}
	view := &View{values: values, revision: revision, stale: s.stale, strict: f.config.options.Strict,
		reads: &f.config.reporter.reads, secrets: f.config.secrets}
	s.unwatched(func() {
		f.config.expectLoad(revision)
		f.config.publish(view, differences(before, values))
	})
	f.tell(nil)
	return nil
}

func (f *follower) loadAndWatch(s *session, revision int64, afterLoad func()) error {
	if err := f.load(s, revision); err != nil {
		return err
	}
	afterLoad()
	// A watch that begins after the newest revision gets no progress. So this one repeats a revision.
	for response := range s.watch(f.config.options.Prefix, f.config.stored.Load().revision) {
		if err := response.Err(); err != nil {
			return err
		}
		if !s.stale {
			f.failures, f.round = 0, round{}
			clear(f.told)
		}
		s.patience.Store(int64(f.config.options.Timeout))
		s.unwatched(func() { f.take(&response) })
	}
	return errors.New("the watch has ended")
}

// A response has whole revisions.
func (f *follower) take(response *clientv3.WatchResponse) {
	before := f.config.stored.Load()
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
