// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// stride is the number of calls from one kill to the next. Each start writes 128 MiB, so by default
// only some steps are tried. DATUM_KILL_EVERY_STEP=1 tries all.
func stride() int {
	if os.Getenv("DATUM_KILL_EVERY_STEP") != "" {
		return 1
	}
	return 7
}

// launchToBeKilled lets strace kill the server before its main thread makes the nth of these calls.
// All durable steps of a takeover are on that thread.
func launchToBeKilled(t *testing.T, member *launcher.Member, calls string, n int) {
	must.BeAbleToTrace(t, 1)
	// With -D, the server is the process that the launcher knows.
	member.Place.Prefix = []string{"strace", "-D", "-o", os.DevNull, "-e", "trace=" + calls,
		"-e", fmt.Sprintf("inject=%s:signal=KILL:when=%d", calls, n)}
	must.Succeed(t, member.Launch())
	member.Place.Prefix = nil
}

func requireKilled(t *testing.T, member *launcher.Member) {
	t.Helper()
	if member.ExitCode() != -1 {
		t.Fatalf("%s has ended by itself:\n%s", member.Name, member.LogOfThisProcess())
	}
}

func isComplete(member *launcher.Member) bool {
	return strings.Contains(member.LogOfThisProcess(), "takeover complete") ||
		strings.Contains(member.LogOfThisProcess(), "data loaded")
}

// The directory has Datum's data too, so the steps that set it aside are part of the test.
func TestAKillBeforeAChangeOfANameLosesNothing(t *testing.T) {
	t.Parallel()
	for _, calls := range []string{"rename", "link", "unlink", "mkdir"} {
		t.Run(calls, func(t *testing.T) {
			t.Parallel()
			cluster := startEtcd(t, 1, "--backend-batch-interval=1h")
			member := cluster.Member(0)
			kill(t, datum(), member)
			shell(t, member, `cp -a --sparse=always "$DATA/member" "$DATA.member"`)
			must.Succeed(t, cluster.RestartAll())
			kills := 0
			for ; ; kills++ {
				put(t, member, "datum")
				kill(t, datum(), member)
				shell(t, member, `rm -rf "$DATA"/member "$DATA"/set-aside-*; cp -a "$DATA.member" "$DATA/member"`)
				launchToBeKilled(t, member, "/^"+calls, 1+kills*stride())
				must.Eventually(t, "a kill or a takeover", func(context.Context) error {
					if member.Running() && !isComplete(member) {
						return must.ErrNotYet
					}
					return nil
				})
				complete := isComplete(member)
				kill(t, datum(), member)
				requireKilled(t, member)
				must.Succeed(t, cluster.RestartAll())
				requireValue(t, "etcd", member)
				shell(t, member, `ls -d "$DATA"/set-aside-?????????/{log,meta,meta-copy,state-1,format-8}`)
				if complete {
					break
				}
			}
			if kills == 0 {
				t.Fatal("the server was never killed")
			}
			t.Logf("%d kills", kills)
		})
	}
}

// Each member gets a few syncs further with each start.
func TestThreeMembersThatAreKilledAgainAndAgainAgree(t *testing.T) {
	t.Parallel()
	cluster := startEtcd(t, 3, "--backend-batch-interval=1h")
	kill(t, datum(), cluster.Member(2))
	put(t, cluster.Member(0), "newest")
	kill(t, datum(), cluster.Members...)
	starts := map[string]int{}
	for end, complete := time.Now().Add(4*must.Patience), 0; complete < 3; time.Sleep(10 * time.Millisecond) {
		complete = 0
		for _, member := range cluster.Members {
			switch {
			case starts[member.Name] > 0 && isComplete(member):
				complete++
				if !member.Running() {
					must.Succeed(t, member.Launch())
				}
			case !member.Running():
				if starts[member.Name] > 0 {
					requireKilled(t, member)
				}
				starts[member.Name]++
				launchToBeKilled(t, member, "fsync", starts[member.Name]*stride())
			}
		}
		if time.Now().After(end) {
			t.Fatalf("no end after these starts: %v", starts)
		}
	}
	t.Logf("starts: %v", starts)
	kill(t, datum(), cluster.Members...)
	must.Succeed(t, cluster.RestartAll())
	requireValue(t, "newest", cluster.Members...)
	if min(starts["n1"], starts["n2"], starts["n3"]) < 2 {
		t.Fatal("a member was never killed")
	}
}
