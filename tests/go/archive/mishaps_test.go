// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/environment/calendar"
	"datum.dev/tests/environment/s3"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const day = 24 * time.Hour

// lone is one member with an archive in a folder, and a clock of its own.
type lone struct {
	*Archive
	t      *testing.T
	member *launcher.Member
	clock  *calendar.Clock
}

func startLone(t *testing.T, flags ...string) *lone {
	t.Parallel()
	l := &lone{Archive: newArchive(t), t: t, clock: calendar.New(t, 0)}
	usual := l.Environment
	l.Environment = append(l.clock.Environment, usual...)
	cluster := must.Return[*launcher.Cluster](t)(l.StartCluster(must.Context(t), 1, flags...))
	cluster.EndWith(t)
	l.member = cluster.Member(0)
	l.Environment = usual
	return l
}

// try returns the output of datumctl, or its error.
func (l *lone) try(words ...string) string {
	result, err := l.Datumctl(must.Context(l.t), append(words, "--endpoints="+l.member.Endpoint())...)
	if err != nil {
		return err.Error()
	}
	return string(result.Output)
}

func (l *lone) expect(text string, words ...string) {
	l.t.Helper()
	if output := l.try(words...); !strings.Contains(output, text) {
		l.t.Fatalf("%q does not say %q: %s", words, text, output)
	}
}

// put returns when the archive has the write.
func (l *lone) put(value string) int64 {
	done := call[struct {
		Header struct {
			Revision int64 `json:",string"`
		}
	}](l.t, GatewayOf(l.member), "/v3/kv/put", object{"key": []byte("/key"), "value": []byte(value)})
	waitFor(l.t, GatewayOf(l.member), done.Header.Revision)
	return done.Header.Revision
}

func (l *lone) setClock(offset time.Duration) {
	steps := func() int { return strings.Count(l.member.Log(), "clock of the cluster set") }
	before := steps()
	l.clock.Set(offset)
	must.Happen(l.t, "the member notices the step", func() bool { return steps() > before })
	// After a write, the leader waits this long for the clocks to settle.
	time.Sleep(3 * time.Second)
}

func (l *lone) status() Status {
	return must.Return[Status](l.t)(StatusOf(must.Context(l.t), GatewayOf(l.member)))
}

func TestAWrongClockChangesNoMomentAndDeletesNothing(t *testing.T) {
	for _, offset := range []time.Duration{-30 * day, -10 * time.Minute, 365 * day} {
		t.Run(offset.String(), func(t *testing.T) {
			l := startLone(t)
			l.try("retention", "set", "/", "--age=7d")
			good := l.put("good")
			before := time.Now().Format(time.RFC3339Nano)
			time.Sleep(time.Second)
			l.put("bad")
			l.setClock(offset)
			during := time.Now().Format(time.RFC3339Nano)
			l.expect("compacted", "compaction", fmt.Sprint(l.put("worse")))
			l.expect("clock of the cluster was set", "get", "/key", "--at=5m ago")
			l.setClock(0)
			l.put("later")
			restore := l.Command("restore", "--output="+l.Path("moment.db"))
			l.expect(fmt.Sprint(": revision ", good, " "), append(restore, "--to="+before)...)
			l.expect("good", "get", "/key", "--at="+before)
			choice := fmt.Sprint("revision ", good+1, ", or revision ", good+2, ".")
			l.expect(choice, append(restore, "--to="+during)...)
			l.expect(choice, "rollback", "/key", "--yes", "--to="+during)
		})
	}
}

func TestStartsWithALateClockHideNoEarlierTime(t *testing.T) {
	l := startLone(t)
	good := l.put("good")
	before := time.Now().Format(time.RFC3339Nano)
	time.Sleep(time.Second)
	l.put("bad")
	for range 2 {
		must.Succeed(t, l.member.Stop())
		l.clock.Set(-time.Hour)
		must.Succeed(t, l.member.Restart())
		// The leader reads the late clock, but no write gets its time.
		time.Sleep(3 * time.Second)
		l.setClock(0)
	}
	l.put("later")
	l.expect("good", "get", "/key", "--at="+before)
	l.expect(fmt.Sprint(": revision ", good, " "), l.Command("restore", "--output="+l.Path("moment.db"), "--to="+before)...)
}

func TestAStepBackDuringAnElectionIsRecorded(t *testing.T) {
	t.Parallel()
	l := &lone{Archive: newArchive(t), t: t, clock: calendar.New(t, 0)}
	cluster := launcher.ForTestWith(t, launcher.Options{Members: 2, Places: []launcher.Place{{Environment: l.clock.Environment}}})
	l.member = cluster.Member(1)
	l.expect("OK", "put", "/key", "value")
	for _, member := range cluster.Members {
		must.Happen(t, member.Name+" reads the calendar", func() bool {
			return errorOf(os.Stat(member.DataDir()+"/log/calendar")) == nil
		})
	}
	must.Succeed(t, cluster.Member(0).Kill9())
	time.Sleep(3 * time.Second)
	l.clock.Set(-time.Minute)
	must.Succeed(t, cluster.Member(0).Restart())
	must.Happen(t, "the step is in the state", func() bool {
		return strings.Contains(l.try("get", "/key", "--at=5m ago"), "clock of the cluster was set")
	})
}

func TestAStepBackWhileAllAreDownIsRecorded(t *testing.T) {
	l := startLone(t)
	l.put("first")
	// The step is shorter than this quiet time, so the times of the writes still ascend.
	time.Sleep(30 * time.Second)
	must.Succeed(t, l.member.Kill9())
	l.clock.Set(-30 * time.Second)
	must.Succeed(t, l.member.Restart())
	l.put("second")
	twice := time.Now().Add(-20 * time.Second).Format(time.RFC3339Nano)
	must.Happen(t, "a refusal", func() bool {
		return strings.Contains(l.try("get", "/key", "--at="+twice), "several moments")
	})
}

func TestAVersionWithATimeInTheFutureStillExpires(t *testing.T) {
	l := startLone(t)
	l.try("retention", "set", "/", "--age=2s")
	l.setClock(365 * day)
	l.put("old")
	newest := l.put("new")
	l.setClock(0)
	l.expect("compacted", "compaction", fmt.Sprint(newest))
	must.Happen(t, "the old version is gone", func() bool {
		page := call[struct{ Changes []object }](t, GatewayOf(l.member), "/datum/v1/history", object{"key": []byte("/key")})
		return len(page.Changes) == 1
	})
}

func TestABackupAfterASmallStepBackHidesNoTime(t *testing.T) {
	l := startLone(t)
	good := l.put("good")
	before := time.Now().Format(time.RFC3339Nano)
	time.Sleep(time.Second)
	line := fmt.Sprint(" revision=", l.put("bad"), " size_mib=")
	l.clock.Set(-8 * time.Second)
	l.expect("begins", "archive", "back-up")
	must.Happen(t, "the full backup", func() bool { return strings.Contains(l.member.Log(), line) })
	l.expect(fmt.Sprint(": revision ", good, " "), l.Command("restore", "--output="+l.Path("moment.db"), "--to="+before)...)
}

func TestTicksCauseNoFullBackups(t *testing.T) {
	l := startLone(t, "--archive-backup-interval=1s")
	l.try("retention", "set", "/", "--age=30s")
	line := fmt.Sprint(" revision=", l.put("value"), " size_mib=")
	time.Sleep(8 * time.Second)
	if count := strings.Count(l.member.Log(), line); count > 2 {
		t.Errorf("%d full backups of one revision", count)
	}
}

func TestAProposalThatOnlyTheCalendarHasEndedCanBeWithdrawn(t *testing.T) {
	l := startLone(t, "--bcrypt-cost=4")
	l.expect("created", "user", "add", "root:secret")
	l.expect("Enabled", "auth", "enable")
	l.expect("is open", "--user=root:secret", "put", "/key", "value", "--propose")
	// Until the first tick.
	time.Sleep(3 * time.Second)
	l.setClock(30 * day)
	l.expect("withdrawn", "--user=root:secret", "proposal", "withdraw", "1")
}

func TestAPromotedStandbyKeepsTheWindowAndLogsEachExpiry(t *testing.T) {
	l := startLone(t, "--archive-window=3s")
	standby := must.Return[*launcher.Member](t)(l.LaunchStandby())
	endWithTest(t, &launcher.Cluster{Members: []*launcher.Member{standby}})
	must.Succeed(t, standby.WaitReady(must.Patience))
	must.Succeed(t, l.member.Kill9())
	l.member = standby
	l.expect("Promoted", "standby", "promote")
	must.Happen(t, "an expiry", func() bool { return l.put("value") > 0 && strings.Contains(standby.Log(), "archive objects expired") })
	if window := l.status().WindowMs; window != 3000 {
		t.Errorf("the window has %d ms", window)
	}
}

func TestTheClusterFindsAChangedByteAndADeletedEnd(t *testing.T) {
	for _, kind := range []string{"data", "manifest"} {
		t.Run(kind, func(t *testing.T) { testChangedByte(t, kind) })
	}
}

func testChangedByte(t *testing.T, kind string) {
	l := startLone(t, "--archive-verify-interval=2s")
	l.put("value")
	must.Happen(t, "a verification", func() bool { return l.status().VerifiedAtMs > 0 })
	l.expect("Role: primary", "archive", "status", "--check")
	objects := func(pattern string) []string {
		return must.Return[[]string](t)(filepath.Glob(filepath.Join(l.Folder(), pattern)))
	}
	path := objects("backups/*." + kind)[0]
	bytes := must.Return[[]byte](t)(os.ReadFile(path))
	bytes[len(bytes)/2] ^= 1
	must.Succeed(t, os.WriteFile(path, bytes, 0o600))
	must.Happen(t, "the damage shows", func() bool { return strings.Contains(l.status().Damage, filepath.Base(path)) })
	l.expect("exit status 1", "archive", "status", "--check")
	must.Happen(t, "a new full backup", func() bool { return len(objects("backups/*.manifest")) > 1 })

	must.Succeed(t, l.member.Stop())
	must.Succeed(t, l.member.Restart("--archive-verify-interval=0"))
	last := l.put("last")
	log := objects("log/*/*")
	must.Succeed(t, os.Remove(log[len(log)-1]))
	must.Happen(t, "the loss is logged", func() bool { return strings.Contains(l.member.Log(), "has lost") })
	restore := l.Command("restore", "--output="+l.Path("moment.db"), fmt.Sprint("--to=", last))
	must.Happen(t, "the end is back", func() bool {
		// The restore also warns of the damaged backup.
		l.try(restore...)
		_, err := os.Stat(l.Path("moment.db"))
		return err == nil
	})
}

func TestTheNewestScheduledBackupIsTheLastOne(t *testing.T) {
	folder := t.TempDir()
	l := startLone(t, "--backup-dir="+folder, "--backup-interval=1s", "--backup-keep=1000")
	l.setClock(365 * day)
	l.setClock(0)
	l.put("last")
	written := func() int {
		return strings.Count(l.member.Log(), "backup written") - strings.Count(l.member.Log(), "archive backup written")
	}
	before := written()
	must.Happen(t, "a later backup", func() bool { return written() >= before+2 })
	must.Succeed(t, l.member.Stop())
	must.Succeed(t, l.member.Restart("--restore-id=1", "--restore-from=backups", "--auto-members=http://127.0.0.1:*"))
	l.expect("last", "get", "/key")
}

func testForcedPromotion(t *testing.T, b *bucketed) {
	b.start(1)
	standby := b.startStandby()
	must.Succeed(t, b.cluster.Member(0).Kill9())
	b.proxy.Set(s3.Hang)
	// Without the watchdog, the warning would have the store's own timeout.
	promoted := call[struct{ Warning string }](t, standby, "/datum/v1/archive/promote", object{"force": true})
	if !strings.Contains(promoted.Warning, "the archive does not answer") {
		t.Errorf("the warning is %q", promoted.Warning)
	}
	must.Recover(t, "a write", func(ctx context.Context) error {
		return standby.Call(ctx, "/v3/kv/put", object{"key": []byte("key")}, nil)
	})
}

func testSlowPromotion(t *testing.T, b *bucketed) {
	const valueBytes, seconds = 900_000, 14
	b.start(1)
	standby := b.startStandby()
	b.proxy.Set(s3.Trickle(valueBytes / seconds))
	b.put("/large", valueBytes)
	want := revisionOf(t, b.server)
	waitFor(t, b.server, want)
	must.Succeed(t, b.cluster.Member(0).Kill9())
	promoted := call[struct {
		Revision int64 `json:",string"`
	}](t, standby, "/datum/v1/archive/promote", object{"force": true})
	if promoted.Revision != want {
		t.Errorf("promoted at revision %d of %d", promoted.Revision, want)
	}
}

// A busy machine can only make the requests fewer.
func testIdleRequests(t *testing.T, b *bucketed) {
	b.start(3, "--archive-interval=1m")
	b.startStandby()
	must.Happen(t, "ten quiet seconds", func() bool {
		before := b.proxy.Requests.Load()
		time.Sleep(10 * time.Second)
		return b.proxy.Requests.Load()-before <= 10
	})
}

func TestAClaimAtAFollowerWaitsForTheQuestionOfItsLeader(t *testing.T) {
	l := startLone(t)
	l.put("value")
	must.Succeed(t, l.member.Stop())
	restored := must.Return[*launcher.Cluster](t)(l.StartRestored(must.Context(t), l.Command("restore"), 2, l.Flags()...))
	t.Cleanup(restored.Close)
	for _, member := range restored.Members {
		status := call[struct {
			Leader string
			Header struct {
				Member string `json:"member_id"`
			}
		}](t, GatewayOf(member), "/v3/maintenance/status", object{})
		if status.Leader != status.Header.Member {
			l.member = member
		}
	}
	l.expect("takes writes", "archive", "claim")
}
