// SPDX-License-Identifier: Apache-2.0

package config

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"sync"
	"time"
)

// probers look for a cluster in charge while the follower reads from a standby. Each endpoint has
// its own goroutine, so that the silent hosts of a lost site do not delay noticing a promotion.
type probers struct {
	config *Config
	// Ends when a prober has succeeded, or the Config is closed.
	search  context.Context
	running sync.WaitGroup
	// Gets the endpoint of a standby that has just answered, if the follower waits for one.
	standbys chan string

	first    sync.Once
	inCharge int
}

func startProbers(life context.Context, config *Config, patience time.Duration, told causes) *probers {
	search, end := context.WithCancel(life)
	s := &probers{config: config, search: search, standbys: make(chan string)}
	finish := func(turn int) {
		s.first.Do(func() { s.inCharge = turn })
		end()
	}
	for turn, endpoint := range config.options.Endpoints {
		told := maps.Clone(told)
		s.running.Go(func() {
			s.awaitInCharge(endpoint, patience, told)
			finish(turn)
		})
	}
	return s
}

// result waits for the end of the search, and returns the index of the endpoint that was found.
func (s *probers) result() int {
	s.running.Wait()
	return s.inCharge
}

func (s *probers) awaitInCharge(endpoint string, patience time.Duration, told causes) {
	for {
		err := inSession(s.search, &s.config.options, endpoint, patience, func(session *session) error {
			return s.askWhileReadOnly(session, endpoint)
		})
		if err == nil || s.search.Err() != nil {
			return
		}
		told.reportOnce(s.config, endpoint, err)
		rest(s.search)
	}
}

// askWhileReadOnly keeps the session, because each login costs the server a hash of the password.
func (s *probers) askWhileReadOnly(session *session, endpoint string) error {
	for {
		_, err := session.newestRevision(s.config.options.Prefix)
		if errors.Is(err, errStandby) {
			select {
			case s.standbys <- endpoint:
			default:
			}
		} else if !isReadOnly(err) {
			return err
		}
		session.unwatched(func() { rest(session.ctx) })
	}
}

// rest takes about a second. Applications must not all ask at the same moment.
func rest(ctx context.Context) { pause(ctx, time.Second/2+rand.N(time.Second)) }
