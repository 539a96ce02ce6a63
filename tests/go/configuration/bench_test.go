// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// `tools/dev bench configuration` runs these. Each has three members.

func BenchmarkApply(b *testing.B) {
	r := rig.New(b, 3)
	source := rig.Folder(b, rig.ManyFiles(10_000, 1700))
	r.Ctl("retention", "set", "/retained/", "--age=30d")
	for _, prefix := range []string{"plain", "retained"} {
		all := rig.Measure(5, func(i int) { r.Ctl("apply", source, fmt.Sprintf("--prefix=/%s/%d", prefix, i)) })
		b.ReportMetric(rig.Percentile(all, 100), prefix+"-slowest-ms")
	}
}

func BenchmarkHistory(b *testing.B) {
	r := rig.New(b, 3)
	r.Ctl("retention", "set", "/p/", "--age=30d")
	r.Ctl("apply", rig.Folder(b, rig.ManyFiles(10_000, 100)), "--prefix=/p/many")
	var writers sync.WaitGroup
	// A million other changes, in 100,000 revisions. Ours are spread among them.
	for writer := range 20 {
		writers.Go(func() {
			random := rand.New(rand.NewPCG(7, uint64(writer)))
			for i := range 5000 {
				var puts []clientv3.Op
				for j := range 10 {
					puts = append(puts, clientv3.OpPut(fmt.Sprint("/other/", j, "/", random.IntN(20_000)), rig.RandomBytes(random, 100)))
				}
				if i%250 == 0 {
					puts = append(puts, clientv3.OpPut("/p/few/key", "v"), clientv3.OpPut(fmt.Sprint("/p/few/", writer), "v"))
				}
				_, err := r.Client.Txn(r.Context()).Then(puts...).Commit()
				must.Succeed(r, err)
			}
		})
	}
	writers.Wait()
	pages := func(name, key, end string) {
		all := rig.Measure(50, func(int) {
			if page := r.Post("history", `{"key":%q,"range_end":%q}`, key, end); strings.Count(page, `"key"`) != 100 {
				b.Fatalf("%.500s", page)
			}
		})
		b.ReportMetric(rig.Percentile(all, 50), name+"-ms")
	}
	for _, where := range []string{"", "retained-"} {
		pages(where+"key", "/p/few/key", "")
		pages(where+"21-keys", "/p/few/", "/p/few0")
		pages(where+"10000-keys", "/p/many/", "/p/many0")
		if where == "" {
			pages("200000-busy-keys", "/other/", "/other0")
			r.Compact()
		}
	}
}
