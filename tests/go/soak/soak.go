// SPDX-License-Identifier: Apache-2.0

// Package soak runs a cluster with all features in use, under the faults of the package fault.
//
// A round runs all workloads through one fault, and then checks them while nothing writes. The
// live data of each workload is bounded, so what the members use must level off.
package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Options are the options of Run.
type Options struct {
	Server   string
	Datumctl string
	Length   time.Duration
	Seed     uint64
	Local    bool // no network namespaces; needs no root
	// The server has a sanitizer, so its memory says nothing. Also set launcher.Slowdown.
	Sanitized bool
	Print     func(format string, arguments ...any)
}

const (
	restoreFault = "restore"
	archiveFault = "restore-from-archive"
	quorumFault  = "no-quorum"
	learnerFault = "learner"
	disksFault   = "slow-disks"
	linksFault   = "slow-links"
)

var (
	// Even the shortest run has these.
	firstFaults = []string{learnerFault, disksFault, linksFault, restoreFault, quorumFault, archiveFault}
	endsAll     = []string{"kill-all", restoreFault, archiveFault}
	endsOne     = []string{"kill", "restart", "wipe", learnerFault}
	endsNone    = []string{"pause", "transfer", quorumFault, disksFault, linksFault}
	partitions  = []string{"isolate", "one-way", "deaf"}
)

type soak struct {
	ctx       context.Context // ends when a member crashes
	options   Options
	cluster   *cluster
	random    *rand.Rand
	workloads []workload
	deck      []string
	rounds    int // with load
	// The run goes on after a wrong answer, to show all that is wrong.
	findings []error
}

// Run returns an error for each wrong answer, lost write and resource that keeps growing, for each
// crash and report of a sanitizer, and for a cluster that does not recover.
func Run(options Options) error {
	options.Print("seed %d, %v", options.Seed, options.Length)
	if err := checkSanitizerOptions(); err != nil {
		return err
	}
	c, err := startCluster(options)
	if err != nil {
		return err
	}
	defer c.end()
	ctx, cancel := untilACrash(c.servers())
	defer cancel()
	s := &soak{ctx: ctx, options: options, cluster: c, random: rand.New(rand.NewPCG(options.Seed, 0)),
		workloads: allWorkloads()}
	if err = s.run(); err != nil {
		for _, member := range c.servers() {
			options.Print("the end of the log of %s:\n%s", member.Name, member.LogTail(25))
		}
	}
	s.findings = append(s.findings, err, stopAll(c.servers()))
	return errors.Join(append(s.findings, checkProcesses(c.servers()))...)
}

func (s *soak) run() error {
	began := time.Now()
	meter := startMeter(s.cluster.servers())
	defer meter.stop()
	for _, name := range firstFaults {
		if err := s.round(name); err != nil {
			return err
		}
	}
	for time.Since(began) < s.options.Length/3 {
		if err := s.round(s.nextFault()); err != nil {
			return err
		}
	}
	// A restart would hide a leak. So one process runs for the rest of the time.
	survivor, steadyFrom := s.cluster.Member(0), time.Now()
	end := began.Add(s.options.Length)
	if s.options.Length >= lengthForTrends {
		// The first rounds of a slow server may have used the time that a trend needs.
		end = steadyFrom.Add(s.options.Length * 2 / 3)
	}
	for time.Now().Before(end) {
		name := s.nextFault()
		if slices.Contains(endsAll, name) {
			continue
		}
		s.cluster.Spared = nil
		if slices.Contains(endsOne, name) {
			s.cluster.Spared = survivor
		}
		if err := s.round(name); err != nil {
			return err
		}
	}
	samples := meter.stop()
	s.findings = append(s.findings, checkPeaks(samples, s.options))
	if s.options.Length < lengthForTrends {
		return nil
	}
	samples = slices.DeleteFunc(samples, func(each sample) bool {
		return each.member != survivor.Name || each.at.Before(steadyFrom)
	})
	s.findings = append(s.findings, checkTrends(samples, s.options))
	return s.round(restoreFault)
}

// nextFault returns each fault once, in random order, before it repeats any.
func (s *soak) nextFault() string {
	if len(s.deck) == 0 {
		s.deck = slices.Concat(endsAll, endsOne, endsNone)
		if !s.options.Local {
			s.deck = append(s.deck, partitions...)
		}
		s.random.Shuffle(len(s.deck), func(a, b int) { s.deck[a], s.deck[b] = s.deck[b], s.deck[a] })
	}
	next := s.deck[0]
	s.deck = s.deck[1:]
	return next
}

func (s *soak) round(name string) error {
	if name == learnerFault {
		return s.roundWithLearner()
	}
	if name == restoreFault {
		return s.roundWithRestore("restore all from a scheduled backup", restore)
	}
	if name == archiveFault {
		return s.roundWithRestore("restore all from the archive", restoreFromArchive)
	}
	if err := s.judge("connect", connect); err != nil {
		return err
	}
	for _, each := range s.workloads {
		if err := s.judge(each.name, each.begin); err != nil {
			return err
		}
	}
	if err := s.causeUnderLoad(name); err != nil {
		return err
	}
	for _, each := range s.workloads {
		if err := s.judge(each.name, each.check); err != nil {
			return err
		}
	}
	if err := s.judge("members", checkMembers); err != nil {
		return err
	}
	if err := s.judge("standby", checkStandby); err != nil {
		return err
	}
	return s.judge("archive", s.checkArchive)
}

// Writes after the backup would be lost by design, so this round has no load.
func (s *soak) roundWithRestore(name string, restore action) error {
	s.options.Print("%s", name)
	if err := s.judge(name, restore); err != nil {
		return err
	}
	return s.judge("standby", checkStandby)
}

func (s *soak) causeUnderLoad(name string) error {
	load := startLoad(s.ctx, s.cluster, s.workloads)
	time.Sleep(time.Second) // the fault must meet requests in progress
	shortest := 200 * time.Millisecond
	if s.options.Sanitized {
		shortest = electionTimeout() / 2 // or few faults would cause an election
	}
	if name == disksFault || name == linksFault {
		shortest = 2 * electionTimeout() // the members must have time to react
	}
	if name == quorumFault {
		shortest = leaseTTL() + time.Second
	}
	words, err := s.cluster.Cause(s.ctx, name, shortest, s.random)
	if err == nil && s.rounds%roundsPerStandbyKill == 0 {
		words += ", kill -9 standby"
		err = killStandby(s.cluster)
	}
	if err == nil {
		err = s.judge(words, func(ctx context.Context, c *cluster) error { return c.Level(ctx) })
	}
	for _, result := range load.finish() {
		err = errors.Join(err, s.note(result))
	}
	s.options.Print("%-28s %5d steps done, %3d without an answer", words, load.done.Load(),
		load.unanswered.Load())
	return err
}

// judge runs an action, which may be nil, and notes its result.
func (s *soak) judge(name string, do action) error {
	if do == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, 2*patience())
	defer cancel()
	if err := do(ctx, s.cluster); err != nil {
		return s.note(fmt.Errorf("%s: %w", name, err))
	}
	return nil
}

// note keeps a wrong answer, and returns any other error.
func (s *soak) note(err error) error {
	if !errors.Is(err, errWrong) {
		return err
	}
	s.options.Print("%v", err)
	s.findings = append(s.findings, err)
	return nil
}
