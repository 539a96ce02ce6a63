// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

func BenchmarkChangeReachesApplications(b *testing.B) {
	project := goProject(b)
	r := rig.New(b, 3)
	r.Ctl("apply", rig.Folder(b, rig.ManyFiles(20, 500)), "--prefix=/shop")
	// The applications share a process, so a garbage collection would delay all of them at once.
	fleet := rig.Run(b, project, "./probe fleet 1000",
		[]string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "GOGC=off"})
	fleet.Await("ready\n")
	for range 50 {
		time.Sleep(200 * time.Millisecond)
		r.Write("/shop/sent", fmt.Sprint(time.Now().UnixMicro()))
		fleet.Await("]\n")
	}
	var all []time.Duration
	for _, number := range regexp.MustCompile(`\d+`).FindAllString(fleet.Printed(), -1) {
		microseconds, err := strconv.Atoi(number)
		must.Succeed(b, err)
		all = append(all, time.Duration(microseconds)*time.Microsecond)
	}
	if len(all) != 50*1000 {
		b.Fatalf("%.2000s", fleet.Printed())
	}
	b.ReportMetric(rig.Percentile(all, 50), "p50-ms")
	b.ReportMetric(rig.Percentile(all, 99), "p99-ms")
}

// The time is that of the whole command, from its start to its end.
func BenchmarkApplyWaitsForApplications(b *testing.B) {
	r, _ := startFleet(b)
	var all []time.Duration
	for i := range 50 {
		source := rig.Folder(b, map[string]string{"limits.yaml": fmt.Sprint("orders: ", i+1)})
		time.Sleep(200 * time.Millisecond)
		all = append(all, rig.Measure(1, func(int) {
			r.Has(r.Ctl("apply", source, "--prefix=/shop", "--wait"), "accepted by 1000 applications")
		})...)
	}
	b.ReportMetric(rig.Percentile(all, 50), "p50-ms")
	b.ReportMetric(rig.Percentile(all, 100), "slowest-ms")
}

func startFleet(b *testing.B) (*rig.Rig, *rig.Program) {
	project := goProject(b)
	projects.AddGo(b, project, "fleet")
	r := rig.New(b, 3)
	r.Ctl("apply", rig.Folder(b, rig.ManyFiles(20, 500)), "--prefix=/shop")
	r.Write("/shop/limits.yaml", "orders: 0")
	fleet := rig.Run(b, project, "./fleet", []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "GOGC=off"})
	fleet.Await("ready\n")
	r.AwaitTriers("/shop/", 1000)
	return r, fleet
}

// Each time lasts from the start of datumctl until the last of 1,000 applications has the value.
func BenchmarkRolloutToApplications(b *testing.B) {
	r, fleet := startFleet(b)
	times := map[string][]time.Duration{}
	reach := func(name string, orders int, arguments ...string) *rig.Program {
		began := time.Now()
		running := rig.Start(b, r.Command(arguments...))
		fleet.Await(fmt.Sprint("all have ", orders, " at "))
		var at int64
		must.Return[int](b)(fmt.Sscan(fleet.Printed()[fleet.Passed:], &at))
		times[name] = append(times[name], time.Unix(0, at).Sub(began))
		return running
	}
	var entries uint64
	for i := 1; i <= 20; i++ {
		reach("begin", i, "put", "/shop/limits.yaml", fmt.Sprint("orders: ", i), "--rollout=100%").Await("on 1000 of 1000")
		before := r.LogIndex()
		time.Sleep(2*time.Second + time.Duration(i)*50*time.Millisecond)
		entries += r.LogIndex() - before
		reach("abort", 0, "rollout", "abort", fmt.Sprint(i))
		time.Sleep(500 * time.Millisecond)
	}
	for name, all := range times {
		b.ReportMetric(rig.Percentile(all, 50), name+"-p50-ms")
		b.ReportMetric(rig.Percentile(all, 100), name+"-slowest-ms")
	}
	b.ReportMetric(float64(entries), "entries-while-baking")
}
