// SPDX-License-Identifier: Apache-2.0

package standby

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestAPlannedSwitchUnderLoadLosesNothingAndAWatchGoesOn(t *testing.T) {
	primary, standby := startSites(t, 3)
	events := standby.client.Watch(clientv3.WithRequireLeader(t.Context()), "key", clientv3.WithRev(1))
	var writers sync.WaitGroup
	acknowledged := make([]int64, 8)
	for i := range acknowledged {
		writers.Go(func() {
			for {
				response, err := primary.client.Put(t.Context(), "key", "load")
				if err != nil {
					if !strings.Contains(err.Error(), "is fenced") {
						t.Error(err)
					}
					return
				}
				acknowledged[i] = response.Header.Revision
			}
		})
	}
	standby.awaitsValue("load")
	standby.refuses("still archives", "standby", "promote")
	primary.says("Handed over", "archive", "hand-over")
	writers.Wait()
	standby.says("Nothing is lost", "standby", "promote")
	primary.refuses("has begun timeline 2", "archive", "claim")
	last := standby.put("new")
	if last != slices.Max(acknowledged)+1 {
		t.Fatalf("revision %d follows %d", last, slices.Max(acknowledged))
	}
	for next := int64(2); next <= last; {
		response, open := <-events
		if !open || response.Err() != nil {
			t.Fatalf("the watch has ended: %v", response.Err())
		}
		for _, event := range response.Events {
			if event.Kv.ModRevision != next {
				t.Fatalf("revision %d instead of %d", event.Kv.ModRevision, next)
			}
			next++
		}
	}
}

func TestAFencedClusterLeavesNobodyWaitingOrContent(t *testing.T) {
	primary, standby := startSites(t, 1)
	folder := t.TempDir()
	must.Succeed(t, os.WriteFile(folder+"/a.txt", []byte("1"), 0o600))
	apply := []string{"apply", folder, "--prefix=app/"}
	primary.says("a.txt", apply...)
	ended := make(chan error, 2)
	for range 2 {
		lease := must.Return[*clientv3.LeaseGrantResponse](t)(primary.client.Grant(t.Context(), 600))
		go func() {
			ended <- launcher.Gateway{URL: primary.Member(0).ClientURL, Client: http.DefaultClient}.Call(
				t.Context(), "/v3/lock/lock",
				launcher.Object{"name": []byte("lock"), "lease": fmt.Sprint(lease.ID)}, &launcher.Object{})
		}()
	}
	must.Succeed(t, <-ended)
	primary.awaits(`"Count" : 2`, "get", "lock", "--prefix", "-w", "fields")
	primary.says("Handed over", "archive", "hand-over")
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "is fenced") {
		t.Fatalf("the second lock: %v", err)
	}
	primary.refuses("is fenced", apply...)
	primary.says("may be stale", "diff", folder, "--prefix=app/")

	primary.unmount()
	primary.says("only with --force", "archive", "claim", "--force")
	lost := primary.put("lost")
	standby.says("Promoted", "standby", "promote", "--force")
	if standby.put("new") <= lost {
		t.Fatal("a revision is used twice")
	}
}

func TestALeaseOutlastsAHandOverWhicheverSiteGoesOn(t *testing.T) {
	const ttl = 10
	for _, command := range []string{"archive claim", "standby promote"} {
		t.Run(command, func(t *testing.T) {
			primary, next := startSites(t, 1)
			if command == "archive claim" {
				next = primary
			}
			lease, err := primary.client.Grant(t.Context(), ttl)
			must.Succeed(t, err)
			primary.put("leased", clientv3.WithLease(lease.ID))
			primary.says("Handed over", "archive", "hand-over")
			if _, err := primary.client.KeepAliveOnce(t.Context(), lease.ID); err == nil {
				t.Fatal("a fenced cluster has renewed a lease")
			}
			time.Sleep((ttl + 1) * time.Second)
			next.says("timeline", strings.Fields(command)...)
			must.Return[any](t)(next.client.KeepAliveOnce(t.Context(), lease.ID))
			next.says("leased", "get", "key")
			next.awaits(`"Count" : 0`, "get", "key", "-w", "fields")
		})
	}
}

func TestAPrimaryThatWasCutOffIsFencedWhenItFindsTheNewTimeline(t *testing.T) {
	primary, standby := startSites(t, 1)
	second := primary.newStandby()
	primary.put("archived")
	standby.awaitsValue("archived")
	primary.unmount()
	lost := primary.put("lost")
	standby.says("up to revision 2.", "standby", "promote")
	if standby.put("new") <= lost {
		t.Fatal("a revision is used twice")
	}
	if response := <-standby.client.Watch(t.Context(), "key", clientv3.WithRev(lost+1)); response.CompactRevision == 0 {
		t.Fatal("a watcher that has seen the lost write does not notice")
	}
	second.awaitsValue("new")

	must.Succeed(t, primary.Member(0).Kill9())
	primary.mount()
	must.Succeed(t, primary.Member(0).Restart())
	must.Happen(t, "the fence", func() bool { return strings.Contains(primary.Member(0).Log(), "cluster fenced") })
	primary.unmount()
	must.Succeed(t, primary.Member(0).Restart())
	primary.refuses("is fenced", "put", "key", "late")
	primary.refuses("is fenced", "get", "key")
	primary.says("lost", "get", "key", "--consistency=s")
}

func TestAStandbyWithoutItsArchiveKeepsAllAndFencesLater(t *testing.T) {
	primary, standby := startSites(t, 1)
	primary.put("seen")
	standby.awaitsValue("seen")
	standby.unmount()
	must.Succeed(t, standby.Member(0).Restart())
	standby.refuses("--force", "standby", "promote")
	standby.says("not fenced", "standby", "promote", "--force")
	standby.says("seen", "get", "key")
	standby.mount()
	primary.awaits("is fenced", "put", "key", "late")
}

func TestACleanStopArchivesTheLastWrites(t *testing.T) {
	primary, standby := startSites(t, 1, "--archive-interval=1m")
	primary.put("last")
	must.Succeed(t, primary.Member(0).Stop())
	standby.says("Promoted", "standby", "promote")
	standby.says("last", "get", "key")
}

func TestAPromotionThatHasTakenTheArchiveSurvivesAKill(t *testing.T) {
	primary, standby := startSites(t, 1)
	primary.put("1")
	primary.says("Handed over", "archive", "hand-over")
	standby.awaitsValue("1")
	member := standby.Member(0)
	// A folder in place of the file stops the promotion at its first step on the disk.
	file, saved := filepath.Join(member.DataDir(), "standby"), filepath.Join(t.TempDir(), "saved")
	must.Succeed(t, member.Pause())
	must.Succeed(t, os.Rename(file, saved))
	must.Succeed(t, os.MkdirAll(file+"/obstacle", 0o700))
	must.Succeed(t, member.Resume())
	standby.refuses(file, "standby", "promote")
	must.Succeed(t, member.Kill9())
	must.Succeed(t, os.RemoveAll(file))
	must.Succeed(t, os.Rename(saved, file))
	for pause := 20 * time.Millisecond; pause < time.Second; pause += pause / 3 {
		must.Succeed(t, member.Launch())
		time.Sleep(pause)
		must.Succeed(t, member.Kill9())
	}
	must.Succeed(t, member.Restart())
	standby.awaits("key\n1", "get", "key")
	if revision := standby.put("2"); revision != 3 {
		t.Fatalf("revision %d follows 2", revision)
	}
}
