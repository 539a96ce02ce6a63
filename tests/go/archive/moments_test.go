// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

// story is a cluster with random changes and faults, and the moments that it has gone through.
type story struct {
	changer
	archive  *Archive
	rig      *fault.Rig
	isRaised bool
	moments  []moment
}

// DATUM_SEED repeats the choices of a run, but not its timing.
func TestARestoreEqualsTheClusterAtThatRevision(t *testing.T) {
	t.Parallel()
	s := beginStory(t, must.Seed(t))
	events := []func(){s.killLeader, s.pauseLeader, s.replaceMember}
	s.random.Shuffle(len(events), func(a, b int) { events[a], events[b] = events[b], events[a] })
	raisedBefore := s.random.IntN(len(events))
	for i, event := range events {
		if i == raisedBefore {
			s.change()
			s.raiseFormat()
		}
		s.change()
		s.writeDuring(event)
		s.compact()
	}
	s.change()

	last := s.moments[len(s.moments)-1].revision
	waitFor(t, s.server, last)
	if windows := must.Return[[]Window](t)(s.archive.Verify(must.Context(t))); len(windows) != 1 {
		t.Fatalf("the archive has a gap: %+v", windows)
	}
	for _, want := range s.moments {
		to, file := fmt.Sprint("--to=", want.revision), s.archive.Path(fmt.Sprint(want.revision, ".db"))
		expectRestored(t, s.archive, want, s.archive.Command("restore", to)...)
		must.Succeed(t, errorOf(s.archive.Datumctl(must.Context(t), s.archive.Command("restore", to, "--output="+file)...)))
		expectRestored(t, s.archive, want, "snapshot", "restore", file)
	}
	s.goBackTo(s.moments[s.random.IntN(len(s.moments)-1)])
}

func beginStory(t *testing.T, seed uint64) *story {
	s := &story{changer: changer{t: t, random: rand.New(rand.NewPCG(seed, 0))}, archive: newArchive(t)}
	if seed%2 == 0 {
		must.Succeed(t, s.archive.Encrypt())
	}
	flags := append(s.archive.Flags(), calmElections, "--bcrypt-cost=4", "--archive-interval=100ms",
		fmt.Sprint("--archive-backup-interval=", 5+s.random.IntN(15), "s"))
	s.rig = must.Return[*fault.Rig](t)(fault.NewRigWith(
		launcher.Options{Binary: s.archive.build.Server, Flags: flags, Prepare: keepFirstFormat}, true, 0))
	s.server = GatewayOf(endWithTest(t, s.rig.Cluster).Member(0))
	waitFor(t, s.server, 1)
	return s
}

// A new cluster does not raise its format if its founders restart before the last member comes.
func keepFirstFormat(c *launcher.Cluster, m *launcher.Member) error {
	if m != c.Member(2) {
		return m.Launch()
	}
	a, b := c.Member(0), c.Member(1)
	return errors.Join(a.WaitReady(must.Patience), b.WaitReady(must.Patience), a.Kill9(), b.Kill9())
}

// change ends with a put, because a revision means the moment right after its write.
func (s *story) change() {
	for range 4 {
		s.changeAll(s.isRaised)
	}
	s.put()
	s.moments = append(s.moments, ask(s.t, s.server, revisionOf(s.t, s.server)))
}

// writeDuring notes a random moment of the event. Its puts change nothing but keys and history, so
// the cluster can answer for that moment afterwards.
func (s *story) writeDuring(event func()) {
	before := revisionOf(s.t, s.server)
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	var writers sync.WaitGroup
	for _, member := range s.rig.Members {
		writers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				// The fault explains an error, and the cluster's answers show what was written.
				_ = GatewayOf(member).Call(ctx, "/v3/kv/put",
					object{"key": []byte("/via/" + member.Name), "value": fmt.Append(nil, i)}, nil)
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	must.Happen(s.t, "the writers begin", func() bool { return revisionOf(s.t, s.server) > before+10 })
	event()
	must.Succeed(s.t, s.rig.Level(must.Context(s.t)))
	cancel()
	writers.Wait()
	s.server = GatewayOf(s.rig.Member(0))
	chosen := before + 1 + int64(s.random.Float64()*float64(revisionOf(s.t, s.server)-before))
	s.moments = append(s.moments, ask(s.t, s.server, chosen))
}

// depose brings the leader back when another one has archived more.
func (s *story) depose(end, mend func(*launcher.Member) error) {
	old := must.Return[*launcher.Member](s.t)(s.rig.Leader(must.Context(s.t)))
	must.Succeed(s.t, end(old))
	next := GatewayOf(must.Return[*launcher.Member](s.t)(s.rig.Leader(must.Context(s.t))))
	waitFor(s.t, next, revisionOf(s.t, next)+10)
	must.Succeed(s.t, mend(old))
}

func (s *story) killLeader() {
	s.depose((*launcher.Member).Kill9, func(m *launcher.Member) error { return m.Restart() })
}

func (s *story) pauseLeader() { s.depose((*launcher.Member).Pause, (*launcher.Member).Resume) }

func (s *story) replaceMember() {
	must.Succeed(s.t, errorOf(s.rig.Cause(s.t.Context(), "grow-shrink", 0, s.random)))
}

func (s *story) raiseFormat() {
	if status := must.Return[release.Status](s.t)(s.archive.build.Status("", s.rig.Member(0))); status.Format != 1 {
		s.t.Fatalf("the cluster has format %d already", status.Format)
	}
	must.Succeed(s.t, s.archive.build.Raise("", s.rig.Members))
	s.isRaised = true
}

// goBackTo replaces the cluster by three members of an earlier moment.
func (s *story) goBackTo(past moment) {
	t, a := s.t, s.archive
	for _, member := range s.rig.Members {
		must.Succeed(t, member.Kill9())
	}
	restored := endWithTest(t, must.Return[*launcher.Cluster](t)(a.StartRestored(must.Context(t),
		a.Command("restore", fmt.Sprint("--to=", past.revision)), 3, append(a.Flags(), calmElections)...)))
	for _, member := range restored.Members {
		past.expectAt(t, "restored "+member.Name, GatewayOf(member))
	}
	s.server = GatewayOf(restored.Member(0))
	if status := waitFor(t, s.server, past.revision); status.Timeline != 2 {
		t.Fatalf("the restored cluster has %+v", status)
	}
	s.put()
	waitFor(t, s.server, past.revision+1)
	expectRestored(t, a, ask(t, s.server, past.revision+1), a.Command("restore")...)
	expectRestored(t, a, s.moments[len(s.moments)-1], a.Command("restore", "--timeline=1")...)
}
