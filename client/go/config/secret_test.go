// SPDX-License-Identifier: Apache-2.0

package config

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// The tests with age are in tests/go/spring. Here "sealed " stands for the encryption.
func withSecret(plain string, hasIdentity *atomic.Bool) *Config {
	c := newConfig(Options{OnError: func(error) {}, Unseal: func(sealed []byte) ([]byte, error) {
		if !hasIdentity.Load() {
			return nil, errors.New("no identity")
		}
		return sealed[len("sealed "):], nil
	}})
	hasIdentity.Store(true)
	c.view.Store(&View{revision: 1, values: map[string]string{"db": "sealed " + plain}, secrets: c.secrets})
	return c
}

func TestARefusalQuotesNoSecret(t *testing.T) {
	const plain = "Qx7 \"p@ss\"/ü\n"
	cause := errors.New("the cause")
	_, err := Bind(withSecret(plain, new(atomic.Bool)), func(view *View) (string, error) {
		got, _ := view.Secret("db")
		return "", fmt.Errorf("%w: %s %q %s %s", cause, got, got, url.QueryEscape(got), url.UserPassword("u", got))
	}, nil)
	if !errors.Is(err, cause) || strings.Count(err.Error(), "***") != 4 || strings.Contains(err.Error(), "Qx7") {
		t.Fatal(err)
	}
}

func TestASecretThatStaysClosedIsRefusedUntilTheIdentityComes(t *testing.T) {
	var hasIdentity atomic.Bool
	c, used := withSecret("first", &hasIdentity), make(chan string, 2)
	binding, err := Bind(c, func(view *View) (string, error) { return view.Secret("db") }, func(plain string) { used <- plain })
	if err != nil || <-used != "first" {
		t.Fatal(err)
	}
	hasIdentity.Store(false)
	c.publish(&View{revision: 2, values: map[string]string{"db": "sealed second"}, secrets: c.secrets}, []string{"db"})
	if refusal := c.reporter.report.Refusal; binding.Get() != "first" || !strings.Contains(refusal, "no identity") {
		t.Fatalf("%q, %q", binding.Get(), refusal)
	}
	hasIdentity.Store(true)
	life, end := context.WithCancel(t.Context())
	c.running.Go(func() { c.keepOpening(life) })
	plain := <-used
	end()
	c.running.Wait()
	if plain != "second" || c.reporter.report.Refusal != "" {
		t.Fatalf("%q, %v", plain, c.reporter.report)
	}
	hasIdentity.Store(false)
	c.publish(&View{revision: 3, values: map[string]string{"db": "sealed first"}, secrets: c.secrets}, []string{"db"})
	if binding.Get() != "second" {
		t.Fatal("it accepts an earlier value that the next start could not open")
	}
}

func TestAFailedHealthCheckQuotesNoSecret(t *testing.T) {
	c := withSecret("Qx7pass", new(atomic.Bool))
	plain, _ := c.View().Secret("db")
	c.options.Health = func(context.Context) error { return errors.New("cannot use " + plain) }
	c.publish(c.View(), nil)
	c.trial = &trial{}
	var told error
	c.options.OnError = func(err error) { told = err }
	c.checkHealth(t.Context(), time.Second)
	if !strings.HasSuffix(fmt.Sprint(told), "cannot use ***") {
		t.Fatal(told)
	}
}
