// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const linesOfAFailure = 60

// End closes the cluster. If the test has failed, it first shows the ends of the logs.
func (c *Cluster) End(t testing.TB) {
	for _, member := range c.Members {
		member.showLogOfAFailure(t)
	}
	c.Close()
}

// EndWith calls End when the test ends.
func (c *Cluster) EndWith(t testing.TB) {
	t.Cleanup(func() { c.End(t) })
	showLogsBeforeTheTimeout(t, c.Members...)
}

// WipedForTest returns members that do not run, and have no data directories.
func WipedForTest(t testing.TB, n int) *Cluster {
	t.Helper()
	cluster := ForTest(t, n)
	for _, member := range cluster.Members {
		must.Succeed(t, member.Kill9())
		must.Succeed(t, member.Wipe())
	}
	return cluster
}

// ProgramForTest is Program in a new folder. The process ends with the test, as in EndWith.
func ProgramForTest(t testing.TB, name, binary string, flags ...string) *Member {
	member := Program(name, binary, t.TempDir(), flags, nil)
	member.EndWith(t)
	return member
}

// EndWith kills a Program when the test ends. A failed test shows the end of the log.
func (m *Member) EndWith(t testing.TB) {
	showLogsBeforeTheTimeout(t, m)
	t.Cleanup(func() {
		m.showLogOfAFailure(t)
		if m.Running() {
			_ = m.Kill9() // fails only if the process has just ended
		}
	})
}

// When a test hangs, Go ends the process without any cleanup.
func showLogsBeforeTheTimeout(t testing.TB, members ...*Member) {
	test, ok := t.(interface{ Deadline() (time.Time, bool) })
	if !ok {
		return
	}
	if deadline, has := test.Deadline(); has {
		timer := time.AfterFunc(time.Until(deadline)-time.Second, func() {
			for _, m := range members {
				fmt.Printf("%s: the end of the log of %s:\n%s\n", t.Name(), m.Name, m.LogTail(linesOfAFailure))
			}
		})
		t.Cleanup(func() { timer.Stop() })
	}
}

func (m *Member) showLogOfAFailure(t testing.TB) {
	if t.Failed() && len(m.logFrom(0)) > 0 {
		t.Logf("the end of the log of %s:\n%s", m.Name, m.LogTail(linesOfAFailure))
	}
}

// AwaitLog waits until the current process has logged the text. A thread of its own writes the log,
// so a line may come after the response to its request.
func (m *Member) AwaitLog(t testing.TB, text string) {
	t.Helper()
	m.AwaitMatch(t, regexp.QuoteMeta(text))
}

// AwaitMatch is AwaitLog for a regular expression. It returns the match and its groups.
func (m *Member) AwaitMatch(t testing.TB, pattern string) (found []string) {
	t.Helper()
	expression := regexp.MustCompile(pattern)
	must.Eventually(t, m.Name+" logs "+pattern, func(context.Context) error {
		// In this order, the log of a process that has ended is complete.
		runs := m.Running()
		if found = expression.FindStringSubmatch(m.LogOfThisProcess()); found != nil {
			return nil
		}
		if !runs {
			return errors.New("the process has ended")
		}
		return must.ErrNotYet
	})
	return found
}

// ClientFor returns a client of this member alone, which ends with the test.
func (m *Member) ClientFor(t testing.TB) *clientv3.Client {
	t.Helper()
	client := must.Return[*clientv3.Client](t)(m.Connect())
	t.Cleanup(func() { client.Close() })
	return client
}

// CatchUp returns when the member has applied each write that was acknowledged before the call. Only
// then are its backup, its files, its metrics and its serializable reads sure to have these writes.
func (m *Member) CatchUp(t testing.TB) {
	t.Helper()
	connect := m.Connect
	if m.cluster != nil {
		connect = func() (*clientv3.Client, error) { return m.cluster.connectAsNeeded(m.Endpoint()) }
	}
	// Nothing counts the faults of a Program.
	must.RecoverIf(t, m.cluster == nil || m.Disturbed(), m.Name+" catches up", func(ctx context.Context) error {
		client, err := connect()
		if err != nil {
			return err
		}
		defer client.Close()
		// A linearizable read waits for the leader's commit index.
		_, err = client.Get(ctx, "\x00", clientv3.WithCountOnly())
		return err
	})
}

// Put writes through this member, and returns the revision.
func (m *Member) Put(t testing.TB, key, value string) int64 {
	t.Helper()
	return must.Return[*clientv3.PutResponse](t)(m.ClientFor(t).Put(must.Context(t), key, value)).Header.Revision
}
