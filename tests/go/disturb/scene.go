// SPDX-License-Identifier: Apache-2.0

package disturb

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	patience = time.Minute
	// The time after a disturbance in which a lease may still end, or a client come back to a member.
	aftermath = 6 * time.Second
	// A watch that needs longer for the last write is deaf.
	deafAfter = 20 * time.Second
)

// A Run is one cell on one server. Authentication is a setting of the cluster, so the client with a
// password has runs of its own.
type Run struct {
	Cell, Binary, Programs string
	Password               bool
}

// Scores are by client. "member" has the time until a restarted member is ready.
type Scores map[string]Score

type scene struct {
	Run
	network        *fault.Network
	names          *NameServer
	cluster        *launcher.Cluster
	leader, victim *launcher.Member
	operator       *clientv3.Client // its calls do not count
	tallies        map[string]*tally
	writes         sync.Map
	member         Score
}

// Play needs a process of its own (Isolate), which must end afterwards.
func (r Run) Play(directory string) (Scores, error) {
	all := cells()
	c := all[slices.IndexFunc(all, func(c cell) bool { return c.title == r.Cell })]
	s := &scene{Run: r, tallies: map[string]*tally{}}
	if err := s.startCluster(c, directory); err != nil {
		return nil, fmt.Errorf("starting the cluster: %w", err)
	}
	if err := s.startClients(); err != nil {
		return nil, fmt.Errorf("starting the clients: %w", err)
	}
	time.Sleep(2 * time.Second)
	for _, tally := range s.tallies {
		tally.reset()
	}
	if err := c.cause(s); err != nil {
		return nil, err
	}
	return s.finish()
}

func (s *scene) startCluster(c cell, directory string) (err error) {
	// The names of the members' namespaces must not outlast this process.
	if err := errors.Join(MountDisk("/run/netns", 1), execute("ip", "link", "set", "lo", "up")); err != nil {
		return err
	}
	if s.network, err = fault.NewNetwork(c.members); err != nil {
		return err
	}
	places := make([]launcher.Place, c.members)
	for i := range places {
		places[i] = s.network.Place(i)
		if c.smallDisks {
			places[i].Directory = filepath.Join(directory, fmt.Sprint("disk", i))
			err = errors.Join(err, MountDisk(places[i].Directory, 256))
		}
		if c.usesNames {
			places[i].PeerName = fmt.Sprintf("n%d.datum.test", i+1)
		}
		if c.firewall {
			err = errors.Join(err, ForgetIdleConnections(places[i], firewallLimit))
		}
	}
	if err == nil {
		s.names, err = ServeNames(s.network.HostAddress(), directory, places)
	}
	if err != nil {
		return err
	}
	if s.cluster, err = launcher.StartWith(launcher.Options{Members: c.members, Binary: s.Binary, Places: places}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(forever, patience)
	defer cancel()
	if s.leader, err = s.cluster.Leader(ctx); err != nil {
		return err
	}
	if s.victim = s.leader; !c.leader {
		s.victim = s.victimFirst()[1]
	}
	if s.Password {
		if err := s.cluster.TurnOnAuthentication(ctx); err != nil {
			return err
		}
	}
	s.operator, err = s.connect("root", s.endpoints()...)
	var puts []clientv3.Op
	for i := range 100 {
		puts = append(puts, clientv3.OpPut(fmt.Sprint("status/", i), "value"))
	}
	for i := 0; c.hasLog && i < 500 && err == nil; i++ {
		_, err = s.operator.Txn(ctx).Then(puts...).Commit()
	}
	return err
}

func (s *scene) startClients() error {
	goName := "Go"
	if s.Password {
		goName = "Go-password"
	} else if err := s.startPrograms(); err != nil {
		return err
	}
	client, err := s.connect("app", s.endpoints()...)
	quiet, quietErr := s.connect("app", s.endpoints()...)
	if err := errors.Join(err, quietErr); err != nil {
		return err
	}
	s.tallies[goName] = newTally(&s.writes)
	go func() {
		for ; ; time.Sleep(200 * time.Millisecond) {
			// A short limit, so that writes go on while one member is silent.
			ctx, cancel := context.WithTimeout(forever, 500*time.Millisecond)
			if got, err := s.operator.Put(ctx, "busy/key", "value"); err == nil {
				s.writes.Store(got.Header.Revision, time.Now())
			}
			cancel()
		}
	}()
	return s.tallies[goName].startGo(client, quiet)
}

// The libraries choose a member at random. They start while only the victim can be reached, so that
// each disturbance hits them.
func (s *scene) startPrograms() (err error) {
	tallies := map[string]*tally{}
	for _, name := range []string{"Go-library", "Java-library", "jetcd"} {
		tallies[name] = newTally(&s.writes)
		s.tallies[name] = tallies[name]
	}
	routes := func(verb string) {
		for _, other := range s.victimFirst()[1:] {
			err = errors.Join(err, execute("ip", "route", verb, "unreachable", other.Place.Host))
		}
	}
	routes("add")
	_, goErr := startProgram(tallies, append([]string{filepath.Join(s.Programs, "library")}, s.endpoints()...)...)
	java, javaErr := startProgram(tallies, append([]string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-Xmx128m", "-cp", fmt.Sprintf("%s/jars:%[1]s/jars/library/*:%[1]s/jars/jetcd/*", s.Programs), "Library"}, s.endpoints()...)...)
	if err := errors.Join(err, goErr, javaErr); err != nil {
		return err
	}
	if !tallies["Go-library"].reaches("all") || !tallies["jetcd"].reaches("leases") {
		return errors.New("a program has not started")
	}
	routes("del")
	if fmt.Fprintln(java); !tallies["jetcd"].reaches("all") {
		return errors.New("jetcd has not started")
	}
	return err
}

func (s *scene) finish() (Scores, error) {
	for _, member := range s.cluster.Members {
		if err := awaitReady(member); err != nil {
			return nil, err
		}
	}
	time.Sleep(aftermath)
	var last int64
	if err := persist(func(ctx context.Context) error {
		got, err := s.operator.Txn(ctx).Then(clientv3.OpPut("busy/key", "last"), clientv3.OpPut("quiet/key", "last")).Commit()
		if err == nil {
			last = got.Header.Revision
		}
		return err
	}); err != nil {
		return nil, fmt.Errorf("the last write: %w", err)
	}
	written := time.Now()
	scores := Scores{}
	if !s.Password {
		scores["member"] = s.member
	}
	var err error
	for name, tally := range s.tallies {
		await(deafAfter-time.Since(written), func() bool { return tally.hasRecovered(written, last) })
		scores[name] = tally.finish(last, func(lease int64) (lives bool) {
			err = errors.Join(err, persist(func(ctx context.Context) error {
				got, err := s.operator.TimeToLive(ctx, clientv3.LeaseID(lease))
				lives = err == nil && got.TTL >= 0
				return err
			}))
			return lives
		})
	}
	return scores, errors.Join(err, s.checkWhole(last))
}

// checkWhole compares the members' hashes of all history up to a revision.
func (s *scene) checkWhole(revision int64) error {
	hashes := map[uint32]bool{}
	for _, member := range s.cluster.Members {
		if err := persist(func(ctx context.Context) error {
			got, err := s.operator.HashKV(ctx, member.Endpoint(), revision)
			if err == nil {
				hashes[got.Hash] = true
			}
			return err
		}); err != nil {
			return fmt.Errorf("%s is not whole: %w", member.Name, err)
		}
	}
	if len(hashes) > 1 {
		return errors.New("the members have different data")
	}
	return nil
}

func (s *scene) restart(member *launcher.Member, end func() error) error {
	err := end()
	time.Sleep(downtime)
	began := time.Now()
	if err := errors.Join(err, s.launch(member)); err != nil {
		return err
	}
	err = awaitReady(member)
	s.member.Numbers[timeToReady] = max(s.member.Numbers[timeToReady], time.Since(began).Seconds())
	return err
}

func (s *scene) launch(member *launcher.Member) error {
	if !s.Password {
		go s.tallies["Go"].callFirst(member.Endpoint())
	}
	return member.Launch()
}

func (s *scene) connect(user string, endpoints ...string) (*clientv3.Client, error) {
	if s.Password {
		return s.cluster.ConnectAs(user, endpoints...)
	}
	return s.cluster.Connect(endpoints...)
}

func (s *scene) index(member *launcher.Member) int { return slices.Index(s.cluster.Members, member) }

func (s *scene) victimFirst() []*launcher.Member {
	i := s.index(s.victim)
	return slices.Concat(s.cluster.Members[i:], s.cluster.Members[:i])
}

// endpoints begins with the victim, for a client that prefers the first.
func (s *scene) endpoints() (endpoints []string) {
	for _, member := range s.victimFirst() {
		endpoints = append(endpoints, member.Endpoint())
	}
	return endpoints
}

func awaitReady(member *launcher.Member) error {
	probe := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	if !await(patience, func() bool {
		response, err := probe.Get(member.ClientURL + "/readyz")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	}) {
		return fmt.Errorf("%s is not ready after %v:\n%s", member.Name, patience, member.LogTail(5))
	}
	return nil
}

func await(limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

func persist(try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(forever, patience)
	defer cancel()
	return must.Poll(ctx, must.AcrossFault(3*callTimeout, try))
}
