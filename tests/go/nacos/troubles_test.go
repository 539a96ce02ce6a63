// SPDX-License-Identifier: Apache-2.0

// Each test here is a trouble that users of Nacos report. The spinning client is in
// TestTheDefaultNamespaceIsNamedAsTheClientNamesIt, and the memory of polls in memory_test.go.

package nacos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/environment/calendar"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func killAll(t *testing.T, cluster *launcher.Cluster) {
	var killers sync.WaitGroup
	for _, member := range cluster.Members {
		killers.Go(func() {
			if err := member.Kill9(); err != nil {
				t.Error(err)
			}
		})
	}
	killers.Wait()
}

// callersOf returns an HTTP and a gRPC client for each member. They also work after a restart.
func callersOf(t *testing.T, cluster *launcher.Cluster) (callers [][2]Client) {
	for _, member := range cluster.Members {
		connection, err := Open(member.NacosAddress)
		must.Succeed(t, err)
		t.Cleanup(connection.Close)
		callers = append(callers, [2]Client{HTTP{Address: member.NacosAddress}, connection})
	}
	return callers
}

func TestAReadAfterAWriteIsCurrentOnEachMember(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 3)
	callers, config := callersOf(t, cluster), Named("app")
	var killer sync.WaitGroup
	defer killer.Wait()
	writes := must.Repetitions(300, 1000)
	firstKill, secondKill := writes*3/10, writes*7/10
	for i := range writes {
		if i == firstKill {
			for member, both := range callers {
				callers[member] = [2]Client{acrossFault{t, both[0]}, acrossFault{t, both[1]}}
			}
		}
		if i == firstKill || i == secondKill {
			killer.Wait()
			leader := leaderOf(t, cluster)
			killer.Go(func() {
				if err := leader.Restart(); err != nil {
					t.Error(err)
				}
			})
		}
		writer, content := callers[i%3][i%2], fmt.Sprint("value ", i)
		if i%10 == 9 {
			content = ""
			must.Succeed(t, writer.Remove(config))
		} else {
			publish(t, writer, config, content)
		}
		wantContent(t, callers[(i+1)%3][0], config, content)
		wantContent(t, callers[(i+2)%3][1], config, content)
	}
}

func TestEachListenerEndsAtTheLastValueOfABurst(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 3, noElections)
	callers, config := callersOf(t, cluster), Named("app")
	listeners := listenOnEach(t, cluster, config)
	publish(t, callers[0][0], config, "first")
	wantHeard(t, "first", listeners...)
	for i := 1; i <= 100; i++ {
		publish(t, callers[i%3][i%2], config, fmt.Sprint(i))
	}
	last := time.Now()
	wantHeard(t, "100", listeners...)
	t.Logf("all listeners had the last value after %v", time.Since(last))
}

func TestAListenerHearsOfAChangeAfterItsMemberIsKilled(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 3)
	config, leader := Named("app"), leaderOf(t, cluster)
	other := cluster.Member((slices.Index(cluster.Members, leader) + 1) % 3)
	writer := HTTP{Address: other.NacosAddress}
	listeners := []*listener{
		listen(t, "http", config, leader, other), listen(t, "grpc", config, leader, other)}
	publish(t, writer, config, "before")
	wantHeard(t, "before", listeners...)
	must.Succeed(t, leader.Kill9())
	for _, content := range []string{"during the election", "after"} {
		publish(t, acrossFault{t, writer}, config, content)
		wantHeard(t, content, listeners...)
	}
}

// Nacos's clients leave a member that closes its connections, but stay with one that is silent.
func TestAMemberThatIsCutOffSendsItsClientsAwayAndCatchesUp(t *testing.T) {
	t.Parallel()
	cluster, network := StartInNetwork(t, 3)
	callers, config := callersOf(t, cluster), Named("app")
	publish(t, callers[0][0], config, "before")
	alone := slices.Index(cluster.Members, leaderOf(t, cluster))
	others := []int{(alone + 1) % 3, (alone + 2) % 3}
	staying := listenOnEach(t, cluster, config)
	var moving []*listener
	for _, protocol := range protocols {
		moving = append(moving,
			listen(t, protocol, config, cluster.Member(alone), cluster.Member(others[0])))
	}
	wantHeard(t, "before", slices.Concat(staying, moving)...)

	for _, other := range others {
		must.Succeed(t, errors.Join(network.Cut(alone, other), network.Cut(other, alone)))
	}
	lost := make(chan error, 1)
	go func() { lost <- callers[alone][0].Publish(config, "of the minority", nil) }()
	publish(t, acrossFault{t, callers[others[0]][0]}, config, "of the majority")
	wantHeard(t, "of the majority", moving...)
	wantCode(t, "a publish without a majority", <-lost, 503)
	_, err := callers[alone][0].Get(config, "")
	wantCode(t, "a read without a majority", err, 503)
	if value, err := callers[alone][1].Get(config, ""); err == nil {
		t.Errorf("without a majority, gRPC has read %+v", value)
	}

	must.Succeed(t, network.HealAll())
	for _, clients := range callers {
		wantContent(t, acrossFault{t, clients[0]}, config, "of the majority")
		wantContent(t, acrossFault{t, clients[1]}, config, "of the majority")
	}
	wantHeard(t, "of the majority", staying...)
}

func TestChangesArriveWhenClocksDifferAndJumpBack(t *testing.T) {
	t.Parallel()
	clock := calendar.New(t, time.Hour)
	cluster := StartWith(t, launcher.Options{Members: 3, Flags: []string{noElections}, Places: []launcher.Place{
		{Environment: clock.Environment}}})
	callers, config := callersOf(t, cluster), Named("app")
	listeners := listenOnEach(t, cluster, config)
	change := func(member int, content string) {
		publish(t, callers[member][0], config, content)
		wantHeard(t, content, listeners...)
	}
	change(0, "from the future")
	stamp, _, _ := strings.Cut(cluster.Member(0).LogTail(1), "\t")
	if logged, err := time.Parse(time.RFC3339, stamp); err != nil || time.Until(logged) < time.Hour/2 {
		t.Fatalf("the member's clock is not ahead: %q", stamp)
	}
	change(1, "from the present")
	change(0, "from the future again")
	clock.Set(0)
	change(0, "after the jump")
}

func TestOfTwoWritersWithTheSameMD5OneWins(t *testing.T) {
	t.Parallel()
	callers, config := callersOf(t, Start(t, 3, noElections)), Named("app")
	content := "first"
	publish(t, callers[0][0], config, content)
	for round := range 40 {
		var results [2]error
		var writers sync.WaitGroup
		for i := range results {
			writers.Go(func() {
				results[i] = callers[(round+i)%3][round>>i&1].Publish(config, fmt.Sprint(round, "-", i),
					With{"casMd5": MD5(content)})
			})
		}
		writers.Wait()
		winner := slices.Index(results[:], nil)
		if winner < 0 || CodeOf(results[1-winner]) != 500 {
			t.Fatalf("round %d: %v", round, results)
		}
		content = fmt.Sprint(round, "-", winner)
		wantContent(t, callers[(round+2)%3][0], config, content)
	}
}

func TestTheSecondEditorIsTold(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, func(t *testing.T, protocol string, cluster *launcher.Cluster) {
		client, config := clientOf(t, protocol, cluster.Member(0), clientIP), Named("app")
		must.Succeed(t, client.Publish(config, "opened by both", nil))
		opened := With{"casMd5": wantContent(t, client, config, "opened by both").MD5}
		must.Succeed(t, client.Publish(config, "the first edit", opened))
		err := client.Publish(config, "the second edit", opened)
		if CodeOf(err) != 500 || !strings.Contains(err.Error(), "md5") {
			t.Errorf("the second editor gets %v", err)
		}
		wantContent(t, client, config, "the first edit")
	})
}

func TestAMemberNamesBothPortsAndNeedsBoth(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	port := netip.MustParseAddrPort(member.NacosAddress).Port()
	ports := []string{fmt.Sprint(port), fmt.Sprint(port + launcher.NacosGRPCOffset)}
	must.Eventually(t, "the log", func(context.Context) error {
		_, line, _ := strings.Cut(member.Log(), "serving nacos clients")
		line, _, _ = strings.Cut(line, "\n")
		if !strings.Contains(line, ports[0]) || !strings.Contains(line, ports[1]) {
			return must.NotYet("%q does not name %v", line, ports)
		}
		return nil
	})
	must.Succeed(t, member.Stop())
	for _, taken := range ports {
		occupant, err := net.Listen("tcp", "127.0.0.1:"+taken)
		must.Succeed(t, err)
		must.Succeed(t, member.Launch())
		must.Succeed(t, member.WaitEnd(Patience))
		must.Succeed(t, occupant.Close())
		lines := strings.Split(member.LogOfThisProcess(), "\n")
		if member.ExitCode() <= 0 || !slices.ContainsFunc(lines, func(line string) bool {
			return strings.Contains(line, taken) && strings.Contains(line, "in use")
		}) {
			t.Errorf("with port %s taken: exit code %d\n%s", taken, member.ExitCode(), member.LogTail(5))
		}
	}
}

func TestAcknowledgedConfigurationsOutliveAllMembersAndAnyOrderOfStarts(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 3)
	var mutex sync.Mutex
	var acknowledged []string
	for round, order := range [][]int{{2, 1, 0}, {0, 2, 1}} {
		var count atomic.Int64
		var killed atomic.Bool
		var writers sync.WaitGroup
		for w, clients := range callersOf(t, cluster) {
			writers.Go(func() {
				for i := 0; !killed.Load() && t.Context().Err() == nil; i++ {
					name := fmt.Sprintf("%d-%d-%d", round, w, i)
					if clients[i%2].Publish(Named(name), name, nil) == nil {
						mutex.Lock()
						acknowledged = append(acknowledged, name)
						mutex.Unlock()
						count.Add(1)
					}
				}
			})
		}
		must.Eventually(t, "publishes", func(context.Context) error {
			if count.Load() < 100 {
				return must.NotYet("too few")
			}
			return nil
		})
		killAll(t, cluster)
		killed.Store(true)
		writers.Wait()

		must.Succeed(t, cluster.Member(order[0]).Launch())
		if round == 1 {
			// The first member is up, and alone.
			must.Recover(t, "a member without a leader", func(context.Context) error {
				connection, err := net.Dial("tcp", cluster.Member(order[0]).NacosAddress)
				if err == nil {
					connection.Close()
				}
				return err
			})
		}
		for _, i := range order[1:] {
			must.Succeed(t, cluster.Member(i).Launch())
		}
		callers := callersOf(t, cluster)
		for i, name := range acknowledged {
			wantContent(t, acrossFault{t, callers[i%3][0]}, Named(name), name)
		}
	}
}
