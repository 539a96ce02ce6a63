// SPDX-License-Identifier: Apache-2.0

package config

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// An application may still use a secret that has been replaced, and quote it in an error.
const versionsKept = 4

// Secret returns the plain text of a sealed value, which Options.Unseal opens. A value that is not
// sealed is an error. Get and Decode return the ciphertext, and so does the cache file.
func (v *View) Secret(name string) (plain string, err error) {
	err = v.read(name, func(sealed string) (err error) {
		plain, err = v.secrets.open(name, sealed)
		return err
	})
	return plain, err
}

type secret struct{ sealed, plain string }

// secrets has the values that the application has opened.
type secrets struct {
	unseal func(sealed []byte) ([]byte, error)

	mutex sync.Mutex
	// By name, the newest last.
	opened map[string][]secret
	// The values that could not be opened, by name.
	closed map[string]string
}

func (s *secrets) open(name, sealed string) (string, error) {
	if s == nil || s.unseal == nil {
		return "", errors.New("there is no identity: Options.Unseal is not set")
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	known := s.opened[name]
	// An earlier value must open with today's identities, as it must at the next start.
	if last := len(known) - 1; last >= 0 && known[last].sealed == sealed {
		return known[last].plain, nil
	}
	plain, err := s.unseal([]byte(sealed))
	if err != nil {
		s.closed[name] = sealed
		return "", err
	}
	known = slices.DeleteFunc(known, func(one secret) bool { return one.sealed == sealed })
	s.opened[name] = append(known[max(0, len(known)+1-versionsKept):], secret{sealed, string(plain)})
	return string(plain), nil
}

// opensMore is true if a value of the view opens that did not open before.
func (s *secrets) opensMore(view *View) (opens bool) {
	s.mutex.Lock()
	closed := s.closed
	s.closed = map[string]string{}
	s.mutex.Unlock()
	for name, sealed := range closed {
		if view.values[name] == sealed {
			_, err := s.open(name, sealed)
			opens = opens || err == nil
		}
	}
	return opens
}

// keepOpening lets the bindings read again after the identity file has changed.
func (c *Config) keepOpening(life context.Context) {
	for ; life.Err() == nil; pause(life, time.Second) {
		if c.secrets.opensMore(c.View()) {
			c.mutex.Lock()
			c.show(nil)
			c.mutex.Unlock()
		}
	}
}

// mask removes the opened secrets from an error of the application's code. The error may be nil.
func (s *secrets) mask(err error) error {
	if err == nil {
		return nil
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	var parts []string
	for _, versions := range s.opened {
		for _, one := range versions {
			for line := range strings.Lines(one.plain) {
				line = strings.TrimSpace(line)
				quoted := strconv.Quote(line)
				parts = append(parts, line, quoted[1:len(quoted)-1], url.QueryEscape(line), url.User(line).String())
			}
		}
	}
	return reworded(err, withoutParts(err.Error(), parts))
}
