// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/must"
)

var mirroredServices = []string{"s0", "s1", "s2", "s3", "s4", "s5"}

// rotationOf describes the instances that consumers get. A limit of requests does not count its calls.
func rotationOf(t *testing.T, web HTTP, services ...string) string {
	var all []string
	for _, name := range services {
		var list service
		must.Succeed(t, web.JSON("GET", instancePath+"/list",
			url.Values{"serviceName": {name}, "mirror": {"true"}}, &list))
		for _, one := range list.Hosts {
			all = append(all, fmt.Sprintln(name, one.IP, one.Weight, one.Ephemeral, one.Metadata["version"]))
		}
	}
	slices.Sort(all)
	return strings.Join(all, "")
}

// changeAtRandom acts as a provider or an operator, on the side that the provider has.
func changeAtRandom(t *testing.T, random *rand.Rand, sides [2]HTTP) {
	side, number := random.IntN(2), random.IntN(len(mirroredServices))
	change := url.Values{"serviceName": {mirroredServices[number]}, "port": {"80"}, "clusterName": {"DEFAULT"},
		"ip": {fmt.Sprint("side", side, "-", random.IntN(2))}, "ephemeral": {fmt.Sprint(number%2 == 0)}}
	method := []string{"POST", "POST", "PATCH", "PATCH", "DELETE"}[random.IntN(5)]
	switch {
	case method == "POST":
		change.Set("metadata", fmt.Sprint("preserved.heart.beat.timeout=900000,preserved.ip.delete.timeout=900000,version=", random.IntN(9)))
	case method == "PATCH" && random.IntN(3) == 0:
		change.Set("weight", fmt.Sprint(1+random.IntN(3)))
	case method == "PATCH":
		change.Set("enabled", fmt.Sprint(random.IntN(2) == 0))
	}
	t.Log(side, method, change.Encode())
	must.Happen(t, "the change", func() bool {
		_, err := sides[side].Call(method, instancePath, change, nil)
		return err == nil || CodeOf(err) == 404
	})
}

// switchCopiesOn does what the design leaves to an operator if a kill comes between the two rounds
// that put a copy online. Such a copy is offline, and lacks the mirror's mark for that.
func switchCopiesOn(t *testing.T, web HTTP) {
	for _, name := range mirroredServices {
		var all struct{ List []instance }
		err := web.JSON("GET", "/nacos/v1/ns/catalog/instances", url.Values{"serviceName": {name},
			"clusterName": {"DEFAULT"}, "pageNo": {"1"}, "pageSize": {"9"}, "mirror": {"true"}}, &all)
		if CodeOf(err) != 404 {
			must.Succeed(t, err)
		}
		for _, one := range all.List {
			if !one.Enabled && one.Metadata["datum.mirror"] != "" && one.Metadata["datum.mirror.offline"] == "" {
				_, err := web.Call("PATCH", instancePath, url.Values{"serviceName": {name}, "ip": {one.IP},
					"port": {"80"}, "ephemeral": {fmt.Sprint(one.Ephemeral)}, "enabled": {"true"}}, nil)
				t.Log("the operator switches on", name, one.IP, err)
			}
		}
	}
}

// The side of an instance is the oracle for the other side.
func TestAfterRandomChangesBothSidesListTheSame(t *testing.T) {
	t.Parallel()
	for run, limit := range []int{0, 0, 10} {
		t.Run(fmt.Sprint("run ", run), func(t *testing.T) {
			to, client := startOne(t)
			sides := [2]HTTP{{Address: Start(t, 1).Member(0).NacosAddress}, to}
			if limit > 0 {
				setLimit(t, client, fmt.Sprint("--requests=", limit))
			}
			mirror := startMirror(t, sides[0].Address, to.Address)
			random := rand.New(rand.NewPCG(must.Seed(t), uint64(run)))
			for range must.Repetitions(6, 24) {
				for range 20 {
					changeAtRandom(t, random, sides)
					time.Sleep(time.Duration(random.IntN(100)) * time.Millisecond)
				}
				restarts := random.IntN(3) == 0
				if restarts {
					t.Log("restart")
					must.Succeed(t, mirror.Kill9())
					must.Succeed(t, mirror.Launch())
				}
				var lists [2]string
				defer func() {
					if t.Failed() && lists[0] != lists[1] {
						t.Logf("Nacos lists\n%sDatum lists\n%s", lists[0], lists[1])
					}
				}()
				must.Happen(t, "both sides list the same", func() bool {
					if restarts {
						switchCopiesOn(t, sides[0])
						switchCopiesOn(t, sides[1])
					}
					lists = [2]string{rotationOf(t, sides[0], mirroredServices...), rotationOf(t, sides[1], mirroredServices...)}
					return lists[0] == lists[1]
				})
			}
		})
	}
}
