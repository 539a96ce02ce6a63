// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/nacos"
)

// client says what one of Nacos's clients can do.
type client struct {
	folder, version string
	cas, instances  bool
	// A read without a server returns null and no error, as if the configuration were absent.
	hidesOutages bool
	// Spring loads a removed configuration as empty, and then keeps its old properties.
	keepsRemoved bool
	// If set, a change must reach the listener this soon. Only for targets that run alone.
	within time.Duration
}

// The Spring application imports this configuration, so its content is always a property.
const heard = "heard.properties"

// scene is a client on a cluster. The test's own calls are the witness for the client's.
type scene struct {
	client
	*program
	t       *testing.T
	cluster *launcher.Cluster
	token   string
	// Set from the first kill or cut until the client has recovered. Only then may calls fail.
	faulty bool
}

func (c client) test(t *testing.T) {
	command := prepare(t, c.folder, c.version)
	t.Run("one member without users", func(t *testing.T) {
		if c.within == 0 {
			t.Parallel()
		}
		s := &scene{client: c, t: t, cluster: nacos.Start(t, 1)}
		s.begin(command, "")
		s.withOddities()
	})
	t.Run("three members with users and kills", func(t *testing.T) {
		t.Parallel()
		s := &scene{client: c, t: t, cluster: nacos.Start(t, 3)}
		must.Succeed(t, s.cluster.TurnOnAuthentication(t.Context()))
		user, err := s.on(0).LogIn("app", launcher.Password)
		must.Succeed(t, err)
		s.token = user.Token
		s.begin(command, "app")
		s.underKills()
	})
	// TestSpringCloud has those of Spring.
	if c.folder != "spring" {
		t.Run("ephemeral instances", func(t *testing.T) {
			t.Parallel()
			s := &scene{client: c, t: t, cluster: nacos.Start(t, 1)}
			s.withEphemeralInstances(command)
		})
	}
	if c.instances || c.folder == "python" {
		t.Run("refused services", func(t *testing.T) {
			t.Parallel()
			s := &scene{client: c, t: t, cluster: nacos.Start(t, 1)}
			s.withRefusedServices(command)
		})
	}
	t.Run("three members that are cut off", func(t *testing.T) {
		if c.within == 0 {
			t.Parallel()
		}
		cluster, network := nacos.StartInNetwork(t, 3)
		s := &scene{client: c, t: t, cluster: cluster}
		s.begin(command, "")
		s.underCuts(network)
	})
}

func (s *scene) on(member int) nacos.HTTP {
	members := s.cluster.Members
	return nacos.HTTP{Address: members[member%len(members)].NacosAddress, Token: s.token}
}

// succeed makes a call that must succeed. It repeats an error only across a fault.
func (s *scene) succeed(what string, call func(context.Context) error) {
	s.t.Helper()
	must.RecoverIf(s.t, s.faulty, what, call)
}

// ask is program.call for a command that must be answered.
func (s *scene) ask(words ...string) (string, error) {
	result, err := s.call(words...)
	if errors.Is(err, errNoAnswer) {
		s.t.Fatalf("%v: %v", words, err)
	}
	// The client refuses the call itself: it still makes its first connection, or the one for Go has
	// read a configuration five times within a second.
	if err != nil && (strings.Contains(err.Error(), "current status:STARTING") ||
		strings.Contains(err.Error(), "ConfigQueryRequest is limited")) {
		return "", must.NotYet("%w", err)
	}
	return result, err
}

// do runs a command that must return true.
func (s *scene) do(words ...string) {
	s.t.Helper()
	s.succeed(fmt.Sprint(words), func(context.Context) error {
		result, err := s.ask(words...)
		if err == nil && result != "true" {
			return errors.New("the client returns " + result)
		}
		return err
	})
}

// publish uses the test's own client. Across a fault, it tries one member after the other.
func (s *scene) publish(dataID, content string) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), nacos.Patience)
	defer cancel()
	member := 0
	return must.Poll(ctx, func(context.Context) error {
		err := s.on(member).Publish(nacos.Named(dataID), content, nil)
		if err != nil && s.faulty {
			member++
			return must.NotYet("%w", err)
		}
		return err
	})
}

// wantStored reads with the test's own client.
func (s *scene) wantStored(member int, dataID, want string) {
	s.t.Helper()
	var value nacos.Value
	s.succeed("read", func(context.Context) (err error) {
		value, err = s.on(member).Get(nacos.Named(dataID), "")
		return err
	})
	if value.Content != want {
		s.t.Fatalf("member %d has %q in %s, want %q", member, value.Content, dataID, want)
	}
}

func (s *scene) wantRead(dataID, want string) {
	s.t.Helper()
	var got string
	s.succeed("get", func(context.Context) (err error) {
		got, err = s.ask("get", dataID)
		return err
	})
	if got != want {
		s.t.Fatalf("the client reads %q in %s, want %q", got, dataID, want)
	}
	s.wantStored(0, dataID, want)
}

// begin starts the client, and makes each of its calls while all members run.
func (s *scene) begin(command []string, user string) {
	t := s.t
	must.Succeed(t, s.publish(heard, "value=one"))
	s.program = start(t, command, s.cluster, user)
	s.do("listen", heard)

	const text = "名称=配置 😀\r\nsum=1+1&%41\r\n"
	s.do("publish", "text", text)
	s.wantRead("text", text)
	s.wantRead("absent", "")
	for range 2 {
		s.do("remove", "text")
		s.wantRead("text", "")
	}

	s.do("publish", heard, "value=二")
	s.await(t, "heard", "value=二")
	if s.cas {
		s.do("cas", heard, "value=won", nacos.MD5("value=二"))
		if result, _ := s.call("cas", heard, "value=lost", nacos.MD5("value=二")); result == "true" {
			t.Error("the same md5 has won twice")
		}
		s.wantRead(heard, "value=won")
		s.await(t, "heard", "value=won")
	}
	s.do("remove", heard)
	s.wantRead(heard, "")
	if !s.keepsRemoved {
		s.await(t, "heard", "")
	}

	if s.instances {
		s.do("register", "orders", "10.0.0.1")
		s.do("subscribe", "orders")
		s.await(t, "instances", "10.0.0.1")
		s.do("register", "orders", "10.0.0.2")
		s.await(t, "instances", "10.0.0.1 10.0.0.2")
	}
}

// withOddities adds a listener to an illegal name, and an empty value of an etcd client. Neither may
// silence the other listener, or make the client call in a loop.
func (s *scene) withOddities() {
	t := s.t
	// Some clients refuse the name themselves.
	_, _ = s.call("listen", "配置")
	etcd, err := launcher.Connect(s.cluster.Endpoints()...)
	must.Succeed(t, err)
	defer etcd.Close()
	for _, content := range []string{"value=of etcd", ""} {
		_, err := etcd.Put(t.Context(), nacos.Named(heard).Key(), content)
		must.Succeed(t, err)
		if content != "" || !s.keepsRemoved {
			s.await(t, "heard", content)
		}
	}
	s.wantRead(heard, "")
	before := s.calls()
	time.Sleep(3 * time.Second)
	calls := s.calls() - before
	t.Logf("the idle client has made %v calls in 3 s", calls)
	if calls > 30 {
		t.Error("the client calls in a loop")
	}
	s.change("after the empty value", "value=back")
}

// calls returns how many calls the first member has begun.
func (s *scene) calls() (sum float64) {
	response, err := http.Get(s.cluster.Member(0).ClientURL + "/metrics")
	must.Succeed(s.t, err)
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if line := lines.Text(); strings.HasPrefix(line, "grpc_server_started_total{") {
			count, err := strconv.ParseFloat(line[strings.LastIndex(line, " ")+1:], 64)
			must.Succeed(s.t, err)
			sum += count
		}
	}
	if sum == 0 {
		s.t.Fatal("the metrics count no calls")
	}
	return sum
}

// underKills kills each member once while it leads. So the client loses its own member too.
func (s *scene) underKills() {
	t := s.t
	s.faulty = true
	ctx, stop := context.WithCancel(t.Context())
	var stored map[string]string
	var worker sync.WaitGroup
	worker.Go(func() { stored = s.work(ctx) })
	defer worker.Wait()
	defer stop()

	for round, member := range s.cluster.Members {
		must.Recover(t, "move the leader", func(context.Context) error { return s.makeLeader(member) })
		must.Succeed(t, member.Kill9())
		s.change("after the kill", fmt.Sprint("value=killed-", round))
		must.Succeed(t, member.Restart())
		for i := range 20 {
			must.Succeed(t, s.publish(heard, fmt.Sprint("value=", round, "-", i)))
		}
		s.change("at the end of a burst", fmt.Sprint("value=last-", round))
	}
	stop()
	worker.Wait()
	for dataID, content := range stored {
		for member := range s.cluster.Members {
			s.wantStored(member, dataID, content)
		}
	}
	s.do("publish", "text", "at the end")
	s.wantRead("text", "at the end")
	if s.instances {
		s.do("deregister", "orders", "10.0.0.1")
		s.await(t, "instances", "10.0.0.2")
	}
	s.faulty = false
	for i := range 10 {
		name := fmt.Sprint("recovered-", i)
		s.do("publish", name, name)
		s.wantRead(name, name)
	}
}

// underCuts takes the quorum from each member once. The client still reaches that member, so it
// leaves only if the member sends it away.
func (s *scene) underCuts(network *fault.Network) {
	t := s.t
	s.faulty = true
	for alone := range s.cluster.Members {
		for _, other := range []int{(alone + 1) % 3, (alone + 2) % 3} {
			must.Succeed(t, errors.Join(network.Cut(alone, other), network.Cut(other, alone)))
		}
		content := fmt.Sprint("value=cut-", alone)
		must.Recover(t, "publish", func(context.Context) error {
			return s.on(alone+1).Publish(nacos.Named(heard), content, nil)
		})
		took := s.await(t, "heard", content)
		t.Logf("after the cut, the listener had the change in %v", took.Round(time.Millisecond))
		s.do("publish", "text", content)
		must.Succeed(t, network.HealAll())
		s.wantStored(alone, "text", content)
	}
}

func (s *scene) change(when, content string) {
	s.t.Helper()
	must.Succeed(s.t, s.publish(heard, content))
	took := s.await(s.t, "heard", content)
	s.t.Logf("%s, the listener had the change in %v", when, took.Round(time.Millisecond))
	if s.within != 0 && took > s.within {
		s.t.Errorf("that is more than %v", s.within)
	}
}

func (s *scene) makeLeader(member *launcher.Member) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
	defer cancel()
	leader, err := s.cluster.Leader(ctx)
	if err != nil || leader == member {
		return err
	}
	root, err := s.cluster.ConnectAs("root", leader.Endpoint())
	if err != nil {
		return err
	}
	defer root.Close()
	status, err := root.Status(ctx, member.Endpoint())
	if err == nil {
		_, err = root.MoveLeader(ctx, status.Header.MemberId)
	}
	return err
}

// work publishes, removes and reads with the client until ctx ends. It returns what the
// acknowledged calls have left. Each publish has its own name, because one that has failed may still
// be applied later.
func (s *scene) work(ctx context.Context) map[string]string {
	stored := map[string]string{}
	var reads, failures int
	var lastFailure string
	succeeds := func(words ...string) bool {
		result, err := s.call(words...)
		if errors.Is(err, errNoAnswer) {
			s.t.Errorf("%v: %v", words, err)
		}
		if result != "true" {
			failures++
			lastFailure = fmt.Sprint(words[0], ": ", result, err)
		}
		return result == "true"
	}
	// On a busy machine, the kills may be over before the client has done much.
	const readsMin = 24
	deadline := time.Now().Add(5 * nacos.Patience)
	for i := 0; !s.t.Failed() && (ctx.Err() == nil || reads < readsMin || len(stored) == 0); i++ {
		if time.Now().After(deadline) {
			s.t.Error("the client's calls keep failing")
		}
		name := fmt.Sprint("own-", i)
		if succeeds("publish", name, name) {
			if i%4 != 3 {
				stored[name] = name
			} else if succeeds("remove", name) {
				stored[name] = ""
			}
		}
		// The Go client refuses more than five reads of one configuration in a second.
		read := fmt.Sprint("read-", i%8)
		if err := s.publish(read, name); err != nil {
			s.t.Error(err)
		}
		switch got, err := s.call("get", read); {
		case err != nil, got == "" && s.hidesOutages:
			failures++
			lastFailure = fmt.Sprint("get: ", err)
		case got != name:
			s.t.Errorf("the client reads %q after %q was published", got, name)
		default:
			reads++
		}
		// The pause leaves the cores to the other tests.
		time.Sleep(20 * time.Millisecond)
	}
	s.t.Logf("%d acknowledged configurations, %d current reads, %d failed calls %.200q", len(stored),
		reads, failures, lastFailure)
	return stored
}
