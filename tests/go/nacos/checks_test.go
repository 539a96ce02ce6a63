// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const clientIP = "10.0.0.1"

var protocols = []string{"http", "grpc"}

// clientOf returns a client with this address. The server takes the client's word for it.
func clientOf(t *testing.T, protocol string, member *launcher.Member, address string) Client {
	t.Helper()
	if protocol == "grpc" {
		return Connect(t, member.NacosAddress, address)
	}
	return HTTP{Address: member.NacosAddress, Headers: map[string]string{"X-Forwarded-For": address}}
}

// withEachProtocol runs the test twice, each time on a new member.
func withEachProtocol(t *testing.T, test func(*testing.T, string, *launcher.Cluster)) {
	for _, protocol := range protocols {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			test(t, protocol, Start(t, 1))
		})
	}
}

func leaderOf(t *testing.T, cluster *launcher.Cluster) *launcher.Member {
	t.Helper()
	leader, err := cluster.Leader(must.Context(t))
	must.Succeed(t, err)
	return leader
}

// For clusters whose leader stays: with it, even a very busy machine causes no election.
const noElections = "--election-timeout=5000"

// acrossFault repeats the reads and writes that fail, after the test has made a fault.
type acrossFault struct {
	t *testing.T
	Client
}

func (a acrossFault) Publish(config Config, content string, with With) error {
	must.Recover(a.t, "publish", func(context.Context) error { return a.Client.Publish(config, content, with) })
	return nil
}

func (a acrossFault) Remove(config Config) error {
	must.Recover(a.t, "remove", func(context.Context) error { return a.Client.Remove(config) })
	return nil
}

func (a acrossFault) Get(config Config, tag string) (value Value, err error) {
	must.Recover(a.t, "read", func(context.Context) error {
		value, err = a.Client.Get(config, tag)
		return err
	})
	return value, err
}

func publish(t *testing.T, client Client, config Config, content string) {
	t.Helper()
	must.Succeed(t, client.Publish(config, content, nil))
}

func wantContent(t *testing.T, client Client, config Config, content string) Value {
	t.Helper()
	value, err := client.Get(config, "")
	must.Succeed(t, err)
	if value.Content != content || value.MD5 != MD5(content) {
		t.Fatalf("%v is %.100q with md5 %q, want %.100q with %q", config, value.Content, value.MD5,
			content, MD5(content))
	}
	return value
}

func wantDiffering(t *testing.T, client Client, known Known, want ...Config) {
	t.Helper()
	got, err := client.Differing(known)
	must.Succeed(t, err)
	if !slices.Equal(got, want) {
		t.Fatalf("for %+v the server names %+v, want %+v", known, got, want)
	}
}

func wantCode(t *testing.T, what string, err error, code int) {
	t.Helper()
	if CodeOf(err) != code {
		t.Errorf("%s: got %v, want a refusal with %d", what, err, code)
	}
}

// listener follows a configuration as an application does, but never asks again on a timer.
type listener struct {
	content atomic.Value
	failure atomic.Value
}

// listen starts on the first member, and moves on to the next one after each error.
func listen(t *testing.T, protocol string, config Config, members ...*launcher.Member) *listener {
	l := &listener{}
	l.content.Store("")
	ctx := t.Context()
	go func() {
		for i := 0; ctx.Err() == nil; i++ {
			err := l.followOn(protocol, members[i%len(members)].NacosAddress, config)
			l.failure.Store(err.Error())
			time.Sleep(50 * time.Millisecond)
		}
	}()
	return l
}

func (l *listener) followOn(protocol, address string, config Config) error {
	var client Client = HTTP{Address: address}
	if protocol == "grpc" {
		connection, err := Dial(address, "127.0.0.1")
		if err != nil {
			return err
		}
		defer connection.Close()
		client = connection
	}
	for {
		changed, err := client.Await(Known{config, MD5(l.content.Load().(string))})
		if err != nil {
			return err
		}
		if len(changed) > 0 {
			value, err := client.Get(config, "")
			if err != nil {
				return err
			}
			l.content.Store(value.Content)
		}
	}
}

// wantHeard gives up before Await does, because a new Await would make up for a lost push.
func wantHeard(t *testing.T, content string, listeners ...*listener) {
	t.Helper()
	deadline := time.Now().Add(Patience / 2)
	for i, l := range listeners {
		for l.content.Load() != content {
			if time.Now().After(deadline) {
				t.Fatalf("listener %d has %q, want %q; its last error: %v", i, l.content.Load(),
					content, l.failure.Load())
			}
			time.Sleep(2 * time.Millisecond)
		}
	}
}

// listenOnEach returns a listener for each member and protocol, which stays with its member.
func listenOnEach(t *testing.T, cluster *launcher.Cluster, config Config) (all []*listener) {
	for _, member := range cluster.Members {
		for _, protocol := range protocols {
			all = append(all, listen(t, protocol, config, member))
		}
	}
	return all
}
