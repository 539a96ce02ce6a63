// SPDX-License-Identifier: Apache-2.0

// Package config keeps an application's view of a prefix current, whatever happens to the members
// of the cluster. README.md of this module has an example.
package config

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Options are for Open. Only Endpoints is required.
type Options struct {
	// The members, as host:port or as URLs. With a standby, name the servers of both sites.
	Endpoints []string
	// The keys to follow, such as "/app/". Names in a View leave it out. As in `datumctl apply`, it
	// gets a slash at its end if it has none.
	Prefix string

	// Names the application in `datumctl applications` and in the console. The default is the name
	// of the program and its host.
	Name string
	// A stage of a rollout can name one of these, such as "zone=a".
	Labels map[string]string
	// Health runs each second while the application tries a rollout, and fails the rollout with an
	// error. It also runs once before, and an error from then counts only after the check has passed.
	// It runs beside the other callbacks. Its context ends with the trial, and with Close.
	Health func(context.Context) error
	// Makes View.Decode refuse unknown and missing fields. A pointer may be missing, and so may a
	// field whose tag has omitempty. It also refuses the flaws of which it otherwise warns in the log.
	Strict bool

	TLS *tls.Config
	// PEM files that replace parts of TLS. Each connection reads them again, so they can be renewed.
	CAFile, CertFile, KeyFile string

	Username string
	Password string
	// In place of a user: a file with a token of single sign-on, such as that of a service account.
	// Each connection reads it again, and a connection ends with its token.
	TokenFile string

	// A member that is silent for this time is left for the next one. The default is 5 s.
	Timeout time.Duration
	// The last view that all bindings have accepted is saved here. If no member answers, Open
	// begins with it, and so does a binding that refuses the present view.
	// The file has all values, and only its owner can read it.
	CacheFile string

	// Unseal opens the sealed values for View.Secret. Use IdentityFile of datum.dev/client/go/secrets.
	Unseal func(sealed []byte) ([]byte, error)

	// OnChange is called for each view after the first one, also if only View.Stale differs. names
	// are those of the keys that were written or deleted, sorted.
	//
	// This and the other callbacks run one at a time. They must not call Bind or Close.
	OnChange func(view *View, names []string)
	// OnError is told of bad values and lost members. The default writes to slog.
	OnError func(error)
}

// Config follows one prefix. All its methods are safe for concurrent use.
type Config struct {
	options Options
	// view is what the application sees, and stored is the same without the values of a trial.
	view, stored atomic.Pointer[View]
	stop         context.CancelFunc
	running      sync.WaitGroup
	cache        cache
	reporter     *reporter
	secrets      *secrets
	// The last rollout before whose trial the health was checked.
	checkedFor atomic.Int64
	// The health check has failed since a trial. That is no old trouble, or a retry would pass.
	wasHarmed atomic.Bool

	// Held while callbacks run. It guards the fields below.
	mutex sync.Mutex
	// Open has not returned yet.
	isOpening bool
	// The trial with which the application has started, until the stored keys have its values.
	startedWith *trial
	// Each returns why it refuses the view.
	bindings []func(*View) error
	// Why the bindings refuse the present view.
	refusal error
	// The view that belongs in the cache file, if it is not there yet.
	unsaved *View
	trial   *trial
	// Handles the newest trial message that came while a written trial waited for its revision.
	nextTrial func()
}

// Open returns when it has loaded the prefix. If no member answers, it returns the stale view of
// a standby or of the cache file, or else tries until ctx ends. A wrong password or a missing right
// is an error as soon as each endpoint was asked. ctx has no effect on the result.
func Open(ctx context.Context, options Options) (*Config, error) {
	if len(options.Endpoints) == 0 {
		return nil, errors.New("config: no endpoints are given")
	}
	if options.Prefix != "" && !strings.HasSuffix(options.Prefix, "/") {
		options.Prefix += "/"
	}
	if options.Timeout <= 0 {
		options.Timeout = 5 * time.Second
	}
	if options.OnError == nil {
		options.OnError = func(err error) { slog.Warn("datum", "error", err) }
	}
	if _, err := options.loadTLS(); err != nil {
		return nil, fmt.Errorf("config: %w", err)
	}
	if _, err := options.loadToken(); err != nil {
		return nil, fmt.Errorf("config: %w", err)
	}
	life, stop := context.WithCancel(context.Background())
	c := newConfig(options)
	c.stop, c.isOpening, c.reporter.report.Starts = stop, true, true
	news := make(chan error, 1)
	c.running.Go(func() { (&follower{config: c, news: news, told: causes{}}).run(life) })
	if err := c.awaitView(ctx, news); err != nil {
		c.Close()
		return nil, fmt.Errorf("config: cannot load %q: %w", options.Prefix, err)
	}
	c.awaitTrial(ctx)
	if options.CacheFile != "" {
		c.running.Go(func() { c.keepSaving(life) })
	}
	if options.Unseal != nil {
		c.running.Go(func() { c.keepOpening(life) })
	}
	return c, nil
}

func newConfig(options Options) *Config {
	c := &Config{options: options, reporter: newReporter(&options)}
	c.secrets = &secrets{unseal: options.Unseal, opened: map[string][]secret{}, closed: map[string]string{}}
	c.cache.options, c.cache.secrets = &c.options, c.secrets
	return c
}

func (c *Config) awaitView(ctx context.Context, news <-chan error) error {
	var last error
	for c.View() == nil {
		select {
		case last = <-news:
			if isRefusal(last) {
				return last
			}
		case <-ctx.Done():
		}
		c.useCacheFile()
		if c.View() == nil && ctx.Err() != nil {
			return errors.Join(ctx.Err(), last)
		}
	}
	return nil
}

// awaitTrial lets the application start with a trial, if a canary has needed a restart for it.
func (c *Config) awaitTrial(ctx context.Context) {
	if !c.View().stale {
		select {
		case <-c.reporter.answered:
		case <-time.After(c.options.Timeout):
		case <-ctx.Done():
		}
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.isOpening = false
	if c.trial == nil {
		c.reporter.endStart()
	} else {
		// No binding will judge the stored keys until the trial ends.
		c.unsaved, c.startedWith = nil, c.trial
	}
}

func (c *Config) useCacheFile() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.View() != nil {
		return
	}
	view, err := c.cache.newest()
	if view != nil {
		view.reads = &c.reporter.reads
		c.reporter.noteView(view)
	}
	c.stored.Store(view)
	c.view.Store(view)
	if err != nil {
		c.options.OnError(err)
	}
}

// knownRevision is the revision of the view, or before the first view that of the cache file, or 0.
func (c *Config) knownRevision() int64 {
	if view := c.View(); view != nil {
		return view.revision
	}
	// A file that cannot be read has nothing to keep.
	if saved, _ := c.cache.newest(); saved != nil {
		return saved.revision
	}
	return 0
}

// View returns the newest view. It never changes, so all its values belong to one revision.
func (c *Config) View() *View { return c.view.Load() }

// NeedsRestart reports the accepted settings that the application will use only after a restart.
// Each call replaces the names of the last one. Call it from a binding's onChange, so that the
// report of that revision has them.
func (c *Config) NeedsRestart(settings ...string) {
	c.reporter.needsRestart(strings.Join(settings, ", "))
}

// Close ends the connection. No callback runs afterwards. A rollout takes an application that ends
// without Close, or with a panic, for dead. So call it after SIGTERM too.
func (c *Config) Close() {
	if !bytes.Contains(debug.Stack(), []byte("\npanic(")) {
		c.reporter.sayStop()
	}
	c.stop()
	c.running.Wait()
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.dropTrial()
}

func (c *Config) report(err error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.options.OnError(err)
}

func (c *Config) publish(stored *View, names []string) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.stored.Store(stored)
	if c.trial != nil && c.trial.endsWith(stored, names) {
		c.dropTrial()
	}
	c.show(names)
	if next := c.nextTrial; next != nil {
		c.nextTrial = nil
		next()
	}
}

// show needs the mutex. names are those of the stored keys that have changed.
func (c *Config) show(names []string) {
	view := c.trial.over(c.stored.Load())
	before := c.view.Swap(view)
	c.reporter.noteView(view)
	if c.startedWith != nil && view.rollout == 0 {
		kept := differences(view.values, c.startedWith.valuesOver(view))
		if c.reporter.noteKept(strings.Join(kept, ", ")); len(kept) == 0 {
			c.startedWith = nil
		}
	}
	if before != nil && before.rollout != view.rollout {
		names = append(differences(before.values, view.values), names...)
		slices.Sort(names)
		names = slices.Compact(names)
	}
	c.refusal = nil
	for _, update := range c.bindings {
		c.refusal = errors.Join(c.refusal, update(view))
	}
	if c.refusal == nil && view.rollout == 0 {
		c.unsaved = view
	}
	differs := before != nil && !c.isOpening && (len(names) > 0 || before.stale != view.stale)
	if differs && c.options.OnChange != nil {
		c.options.OnChange(view, names)
	}
	if view.rollout != 0 && c.refusal != nil {
		c.failTrial(c.refusal)
		return
	}
	if view.rollout != 0 {
		c.beginChecks(c.trial)
	}
	c.reporter.judge(view, c.refusal)
}

// keepSaving pauses first, so that the application's bindings can refuse the first view.
func (c *Config) keepSaving(life context.Context) {
	for life.Err() == nil {
		pause(life, time.Second)
		c.mutex.Lock()
		view := c.unsaved
		c.mutex.Unlock()
		if view == nil {
			continue
		}
		err := c.cache.save(view)
		c.mutex.Lock()
		if err != nil {
			c.options.OnError(err)
		} else if c.unsaved == view {
			c.unsaved = nil
		}
		c.mutex.Unlock()
		if err != nil {
			pause(life, time.Minute)
		}
	}
}

func pause(ctx context.Context, duration time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
}
