// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"os/exec"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func inTime(t *testing.T, what string, limit time.Duration, holds func() bool) {
	t.Helper()
	began := time.Now()
	must.Happen(t, what, func() bool {
		held := holds()
		if !held && time.Since(began) > limit {
			t.Fatalf("not after %v: %s", limit, what)
		}
		return held
	})
	t.Logf("%4.1f s: %s", time.Since(began).Seconds(), what)
}

// mustQuery runs a SQL command that has to work.
func mustQuery(t *testing.T, p *postgres, sql string) {
	t.Helper()
	if output, err := p.query(sql); err != nil {
		t.Fatalf("%s: %s: %v: %s", p.Name, sql, err, output)
	}
}

func hasRows(p *postgres, count string) func() bool {
	return func() bool {
		rows, err := p.query("SELECT count(*) FROM greetings")
		return err == nil && rows == count
	}
}

// One Patroni cluster goes through all of these steps, because its start takes most of the time.
func TestPatroniElectsAndHandsOver(t *testing.T) {
	store := launcher.ForTest(t, 3)
	home := newHome(t)
	first := launchPostgres(t, "first", home, store.Endpoints())
	inTime(t, "the first PostgreSQL leads", time.Minute, func() bool { return first.state().leads() })
	mustQuery(t, first, "CREATE TABLE greetings (text TEXT)")
	mustQuery(t, first, "INSERT INTO greetings VALUES ('one')")
	second := launchPostgres(t, "second", home, store.Endpoints())
	inTime(t, "the second PostgreSQL has the data", time.Minute, hasRows(second, "1"))

	handOver(t, first, second)
	restartStore(t, store, second)
	failOver(t, second, first)
}

func handOver(t *testing.T, from, to *postgres) {
	// Patroni refuses a switchover to a member that has not yet reported that it runs.
	inTime(t, "patronictl switchover is accepted", 30*time.Second, func() bool {
		output, err := exec.Command("patronictl", "-c", from.settings, "switchover", "--force",
			"--candidate", to.Name).CombinedOutput()
		if err != nil {
			t.Logf("%s", output)
		}
		return err == nil && to.state().leads()
	})
	mustQuery(t, to, "INSERT INTO greetings VALUES ('two')")
	inTime(t, "the former leader follows", time.Minute, hasRows(from, "2"))
}

// restartStore kills and restarts each member of the store. PostgreSQL's leader must stay the leader,
// and must not even restart.
func restartStore(t *testing.T, store *launcher.Cluster, leader *postgres) {
	before := leader.state()
	for _, member := range store.Members {
		if err := member.Kill9(); err != nil {
			t.Fatal(err)
		}
		killed := float64(time.Now().UnixNano()) / 1e9
		inTime(t, "Patroni uses the other members of its store", 15*time.Second,
			func() bool { return leader.state().LastSeen > killed+1 })
		if err := member.Restart(); err != nil {
			t.Fatal(err)
		}
	}
	after := leader.state()
	if !after.leads() || after.Timeline != before.Timeline || after.Started != before.Started {
		t.Fatalf("a restart of the store moved the leader: before %+v, after %+v", before, after)
	}
}

func failOver(t *testing.T, leader, follower *postgres) {
	timeline := leader.state().Timeline
	leader.kill()
	inTime(t, "the follower leads after the leader was killed", time.Minute,
		func() bool { return follower.state().leads() })
	if got := follower.state().Timeline; got != timeline+1 {
		t.Fatalf("timeline %d after a fail-over in timeline %d", got, timeline)
	}
	mustQuery(t, follower, "INSERT INTO greetings VALUES ('three')")
	if !hasRows(follower, "3")() {
		t.Fatal("the new leader lost rows")
	}
}
