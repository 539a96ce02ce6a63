// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"context"
	"errors"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/nacos"
)

// A registry is Datum, or the server that a team moves away from.
type registry struct {
	servers        []string
	user, password string
}

func registryOf(t *testing.T, cluster *launcher.Cluster) (r registry) {
	must.Succeed(t, cluster.TurnOnAuthentication(t.Context()))
	for _, member := range cluster.Members {
		r.servers = append(r.servers, member.NacosAddress)
	}
	r.user, r.password = "app", launcher.Password
	return r
}

// A system runs applications of one framework in the network of a member, because Dubbo registers no loopback address.
type system struct {
	t       *testing.T
	cluster *launcher.Cluster
	datum   registry
	command []string
}

func startSystem(t *testing.T, folder, version string) *system {
	t.Parallel()
	command := prepare(t, folder, version)
	cluster, network := nacos.StartInNetwork(t, 3)
	return &system{t, cluster, registryOf(t, cluster), slices.Concat(network.Place(0).Prefix, command)}
}

func (s *system) launch(role, port string, at registry) *program {
	s.t.Helper()
	p := startOn(s.t, append(slices.Clone(s.command), role, port), at.servers, at.user, at.password)
	s.answers(p)
	return p
}

// answers returns the ports that have answered since the last time. No call may have failed.
func (s *system) answers(consumer *program) string {
	s.t.Helper()
	answers, err := consumer.call("report")
	if err != nil || strings.Contains(answers, "FAILED") {
		s.t.Fatalf("%v %.2000s", err, answers)
	}
	return answers
}

func (s *system) reaches(consumer *program, ports string) {
	s.t.Helper()
	s.answers(consumer)
	must.Happen(s.t, "the calls reach "+ports, func() bool {
		time.Sleep(time.Second)
		return s.answers(consumer) == ports
	})
}

// leaves measures from a signal to the push that has only so many providers.
func (s *system) leaves(provider *program, signal syscall.Signal, left int, within time.Duration) {
	t := s.t
	witness := nacos.Connect(t, s.datum.servers[0], "127.0.0.1")
	witness.Token = must.Return[nacos.HTTP](t)(nacos.HTTP{Address: s.datum.servers[0]}.LogIn("app", launcher.Password)).Token
	var list struct{ ServiceInfo struct{ Hosts []any } }
	must.Succeed(t, witness.Call("SubscribeServiceRequest", nacos.Fields{"serviceName": "provider", "subscribe": true}, &list))
	if len(list.ServiceInfo.Hosts) != left+1 {
		t.Fatal(list)
	}
	must.Succeed(t, provider.process.Signal(signal))
	begin := time.Now()
	for len(list.ServiceInfo.Hosts) != left {
		must.Succeed(t, witness.NextPush("NotifySubscriberRequest", &list))
	}
	t.Logf("%v: it has left after %v", signal, time.Since(begin))
	if time.Since(begin) > within {
		t.Errorf("that is over %v", within)
	}
}

func (s *system) throughOutages() {
	t, members := s.t, s.cluster.Members
	first, second := s.launch("provider", "8001", s.datum), s.launch("provider", "8002", s.datum)
	consumer := s.launch("consumer", "8000", s.datum)
	s.reaches(consumer, "8001 8002")
	// Both must answer all the time. So neither has left the list.
	holds := func(seconds int) {
		t.Helper()
		for range seconds / 5 {
			time.Sleep(5 * time.Second)
			if answers := s.answers(consumer); answers != "8001 8002" {
				t.Fatalf("the calls reach %q", answers)
			}
		}
	}
	for range 2 {
		leader := must.Return[*launcher.Member](t)(s.cluster.Leader(t.Context()))
		must.Succeed(t, leader.Kill9())
		holds(10)
		must.Succeed(t, leader.Restart())
	}
	must.Succeed(t, errors.Join(members[0].Kill9(), members[1].Stop(), members[2].Kill9(), s.cluster.RestartAll()))
	holds(15)
	must.Succeed(t, errors.Join(members[1].Kill9(), members[2].Kill9()))
	holds(120)
	must.Succeed(t, errors.Join(members[1].Restart(), members[2].Restart()))
	// Until the leases of the old connections have ended.
	holds(70)
	s.leaves(first, syscall.SIGKILL, 1, time.Second)
	s.leaves(second, syscall.SIGSTOP, 0, 30*time.Second)
}

// oldRegistry is a real Nacos if DATUM_NACOS_COMMAND is set. That command must serve on the port in
// PORT, with the user and password nacos, and with the operators' routes of version 1.
// Otherwise a second Datum plays its part.
func (s *system) oldRegistry() (registry, *launcher.Member) {
	t, place := s.t, s.cluster.Member(0).Place
	words := strings.Fields(os.Getenv("DATUM_NACOS_COMMAND"))
	if len(words) == 0 {
		cluster := nacos.StartWith(t, launcher.Options{Members: 1, Places: []launcher.Place{{Host: place.Host, Prefix: place.Prefix}}})
		return registryOf(t, cluster), cluster.Member(0)
	}
	server := launcher.Program("nacos", words[0], t.TempDir(), words[1:], []string{"PORT=8848"})
	server.Place.Prefix = place.Prefix
	must.Succeed(t, server.Launch())
	t.Cleanup(func() { _ = server.Kill9() })
	old := registry{[]string{place.Host + ":8848"}, "nacos", "nacos"}
	must.Recover(t, "Nacos starts", func(context.Context) error {
		_, err := nacos.HTTP{Address: old.servers[0]}.LogIn(old.user, old.password)
		return err
	})
	return old, server
}

// move follows docs/nacos-services.md, also on the way back.
func (s *system) move(stopsGracefully bool) {
	t := s.t
	old, server := s.oldRegistry()
	oldProvider, oldConsumer := s.launch("provider", "8001", old), s.launch("consumer", "8000", old)
	s.reaches(oldConsumer, "8001")
	datumctl := func(verb string, flags ...string) *launcher.Member {
		ctl := launcher.Program(verb, launcher.DatumctlBinary(), t.TempDir(), append([]string{"nacos", verb, "http://" + old.servers[0],
			"--nacos-user=" + old.user + ":" + old.password, "--user=root:" + launcher.Password}, flags...), []string{"no_proxy=*"})
		must.Succeed(t, ctl.Launch())
		t.Cleanup(func() {
			_ = ctl.Kill9()
			t.Log(ctl.LogTail(20))
		})
		return ctl
	}
	copying := datumctl("import", "--endpoints="+s.cluster.Member(0).Endpoint(), "--yes")
	if err := copying.WaitEnd(nacos.Patience); err != nil || copying.ExitCode() != 0 {
		t.Fatal(err, copying.Log())
	}
	mirror := datumctl("mirror", "--datum=http://"+strings.Join(s.datum.servers, ",http://"))
	must.Happen(t, "the first round", func() bool { return strings.Contains(mirror.Log(), "In step") })

	consumer := s.launch("consumer", "8003", s.datum)
	s.reaches(consumer, "8001")
	provider := s.launch("provider", "8002", s.datum)
	s.reaches(consumer, "8001 8002")
	s.reaches(oldConsumer, "8001 8002")
	retire := func(leaving *program, port string, at registry, staying string) {
		if !stopsGracefully {
			web := must.Return[nacos.HTTP](t)(nacos.HTTP{Address: at.servers[0]}.LogIn(at.user, at.password))
			must.Return[nacos.Response](t)(web.Call("PUT", "/nacos/v1/ns/instance", url.Values{"serviceName": {"provider"},
				"ip": {s.cluster.Member(0).Place.Host}, "port": {port}, "enabled": {"false"}}, nil))
			s.reaches(consumer, staying)
			s.reaches(oldConsumer, staying)
		}
		must.Succeed(t, leaving.process.Signal(syscall.SIGTERM))
		s.reaches(consumer, staying)
		s.reaches(oldConsumer, staying)
	}
	retire(oldProvider, "8001", old, "8002")

	returned := s.launch("provider", "8004", old)
	s.reaches(consumer, "8002 8004")
	s.reaches(oldConsumer, "8002 8004")
	retire(provider, "8002", s.datum, "8004")

	s.launch("provider", "8005", s.datum)
	s.reaches(consumer, "8004 8005")
	s.reaches(oldConsumer, "8004 8005")
	retire(returned, "8004", old, "8005")
	must.Succeed(t, errors.Join(oldConsumer.process.Kill(), mirror.Kill9(), server.Kill9()))
	time.Sleep(10 * time.Second)
	s.reaches(consumer, "8005")
}

// Spring Cloud Alibaba brings the client 2.4.2, which ignores its list in an outage right after a reconnect.
func TestSpringCloud(t *testing.T)      { startSystem(t, "cloud", "2.5.2").throughOutages() }
func TestDubbo(t *testing.T)            { startSystem(t, "dubbo", "2.5.2").throughOutages() }
func TestSpringCloudMoves(t *testing.T) { startSystem(t, "cloud", "2.4.2").move(false) }
func TestDubboMoves(t *testing.T)       { startSystem(t, "dubbo", "2.5.2").move(true) }
