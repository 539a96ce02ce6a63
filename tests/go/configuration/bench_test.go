// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// `tools/dev bench configuration` runs these. Each has three members.

func percentile(all []time.Duration, percent int) float64 {
	slices.Sort(all)
	return float64(all[(len(all)-1)*percent/100]) / float64(time.Millisecond)
}

func measure(times int, work func(i int)) (all []time.Duration) {
	for i := range times {
		began := time.Now()
		work(i)
		all = append(all, time.Since(began))
	}
	return all
}

func BenchmarkApply(b *testing.B) {
	r := newRig(b, 3)
	source := folder(b, manyFiles(10_000, 1700))
	r.ctl("retention", "set", "/retained/", "--age=30d")
	for _, prefix := range []string{"plain", "retained"} {
		all := measure(5, func(i int) { r.ctl("apply", source, fmt.Sprintf("--prefix=/%s/%d", prefix, i)) })
		b.ReportMetric(percentile(all, 100), prefix+"-slowest-ms")
	}
}

func BenchmarkHistory(b *testing.B) {
	r := newRig(b, 3)
	r.ctl("retention", "set", "/p/", "--age=30d")
	r.ctl("apply", folder(b, manyFiles(10_000, 100)), "--prefix=/p/many")
	var writers sync.WaitGroup
	// A million other changes, in 100,000 revisions. Ours are spread among them.
	for writer := range 20 {
		writers.Go(func() {
			random := rand.New(rand.NewPCG(7, uint64(writer)))
			for i := range 5000 {
				var puts []clientv3.Op
				for j := range 10 {
					puts = append(puts, clientv3.OpPut(fmt.Sprint("/other/", j, "/", random.IntN(20_000)), randomBytes(random, 100)))
				}
				if i%250 == 0 {
					puts = append(puts, clientv3.OpPut("/p/few/key", "v"), clientv3.OpPut(fmt.Sprint("/p/few/", writer), "v"))
				}
				_, err := r.client.Txn(r.Context()).Then(puts...).Commit()
				must.Succeed(r, err)
			}
		})
	}
	writers.Wait()
	pages := func(name, key, end string) {
		all := measure(50, func(int) {
			if page := r.post("history", `{"key":%q,"range_end":%q}`, key, end); strings.Count(page, `"key"`) != 100 {
				b.Fatalf("%.500s", page)
			}
		})
		b.ReportMetric(percentile(all, 50), name+"-ms")
	}
	for _, where := range []string{"", "retained-"} {
		pages(where+"key", "/p/few/key", "")
		pages(where+"21-keys", "/p/few/", "/p/few0")
		pages(where+"10000-keys", "/p/many/", "/p/many0")
		if where == "" {
			pages("200000-busy-keys", "/other/", "/other0")
			r.compact()
		}
	}
}

func BenchmarkChangeReachesApplications(b *testing.B) {
	project := newGoProject(b)
	r := newRig(b, 3)
	r.ctl("apply", folder(b, manyFiles(20, 500)), "--prefix=/shop")
	// The applications share a process, so a garbage collection would delay all of them at once.
	fleet := run(b, project, "./probe fleet 1000",
		[]string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "GOGC=off"})
	fleet.await("ready\n")
	for range 50 {
		time.Sleep(200 * time.Millisecond)
		r.write("/shop/sent", fmt.Sprint(time.Now().UnixMicro()))
		fleet.await("]\n")
	}
	var all []time.Duration
	for _, number := range regexp.MustCompile(`\d+`).FindAllString(fleet.output(), -1) {
		microseconds, err := strconv.Atoi(number)
		must.Succeed(b, err)
		all = append(all, time.Duration(microseconds)*time.Microsecond)
	}
	if len(all) != 50*1000 {
		b.Fatalf("%.2000s", fleet.output())
	}
	b.ReportMetric(percentile(all, 50), "p50-ms")
	b.ReportMetric(percentile(all, 99), "p99-ms")
}

// The time is that of the whole command, from its start to its end.
func BenchmarkApplyWaitsForApplications(b *testing.B) {
	r, _ := startFleet(b)
	var all []time.Duration
	for i := range 50 {
		source := folder(b, map[string]string{"limits.yaml": fmt.Sprint("orders: ", i+1)})
		time.Sleep(200 * time.Millisecond)
		all = append(all, measure(1, func(int) {
			r.has(r.ctl("apply", source, "--prefix=/shop", "--wait"), "accepted by 1000 applications")
		})...)
	}
	b.ReportMetric(percentile(all, 50), "p50-ms")
	b.ReportMetric(percentile(all, 100), "slowest-ms")
}

func startFleet(b *testing.B) (*rig, *program) {
	project := newGoProject(b)
	build(b, project, "fleet.go")
	r := newRig(b, 3)
	r.ctl("apply", folder(b, manyFiles(20, 500)), "--prefix=/shop")
	r.write("/shop/limits.yaml", "orders: 0")
	fleet := run(b, project, "./fleet", []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "GOGC=off"})
	fleet.await("ready\n")
	r.awaitTriers("/shop/", 1000)
	return r, fleet
}

// Each time lasts from the start of datumctl until the last of 1,000 applications has the value.
func BenchmarkRolloutToApplications(b *testing.B) {
	r, fleet := startFleet(b)
	times := map[string][]time.Duration{}
	reach := func(name string, orders int, arguments ...string) *program {
		began := time.Now()
		running := start(b, r.command(arguments...))
		fleet.await(fmt.Sprint("all have ", orders, " at "))
		var at int64
		must.Return[int](b)(fmt.Sscan(fleet.output()[fleet.passed:], &at))
		times[name] = append(times[name], time.Unix(0, at).Sub(began))
		return running
	}
	var entries uint64
	for i := 1; i <= 20; i++ {
		reach("begin", i, "put", "/shop/limits.yaml", fmt.Sprint("orders: ", i), "--rollout=100%").await("on 1000 of 1000")
		before := r.logIndex()
		time.Sleep(2*time.Second + time.Duration(i)*50*time.Millisecond)
		entries += r.logIndex() - before
		reach("abort", 0, "rollout", "abort", fmt.Sprint(i))
		time.Sleep(500 * time.Millisecond)
	}
	for name, all := range times {
		b.ReportMetric(percentile(all, 50), name+"-p50-ms")
		b.ReportMetric(percentile(all, 100), name+"-slowest-ms")
	}
	b.ReportMetric(float64(entries), "entries-while-baking")
}
