// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

var (
	scale       = flag.Float64("scale", 1, "of the numbers of listeners, configurations and changes")
	memoryBytes = flag.Int("memory-bytes", 1<<30, "of each member with listeners")
)

const (
	configsOfAListener = 200
	changeInterval     = 50 * time.Millisecond
	delayMax           = 50 * time.Millisecond // p99
)

// audience is all listeners. Each configuration changes at most once, so a notice names its change.
type audience struct {
	configs []Known // as they were at first
	numbers map[string]int
	sent    []atomic.Pointer[time.Time]

	mutex   sync.Mutex
	delays  map[string][]time.Duration
	failure error
}

// hear records a notice, and reads the new value as an application would.
func (a *audience) hear(protocol string, client Client, config Config, at time.Time) (Known, error) {
	sent := a.sent[a.numbers[config.DataID]].Load()
	if sent == nil {
		return Known{}, fmt.Errorf("a notice for %v, which has not changed", config)
	}
	a.mutex.Lock()
	a.delays[protocol] = append(a.delays[protocol], at.Sub(*sent))
	a.mutex.Unlock()
	value, err := client.Get(config, "")
	if err == nil && value.MD5 == a.configs[a.numbers[config.DataID]].MD5 {
		err = fmt.Errorf("an old value of %v after its notice", config)
	}
	return Known{config, value.MD5}, err
}

func (a *audience) fail(err error) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.failure == nil {
		a.failure = err
	}
}

// known makes the list anew each time, because the garbage collector would be slow with all lists.
func (a *audience) known(chosen []int, changed map[int]Known) []Known {
	var list []Known
	for _, i := range chosen {
		if newer, ok := changed[i]; ok {
			list = append(list, newer)
		} else {
			list = append(list, a.configs[i])
		}
	}
	return list
}

func (a *audience) poll(connection net.Conn, client HTTP, chosen []int) error {
	changed := map[int]Known{}
	for {
		configs, err := readPoll(connection)
		if err != nil {
			return err
		}
		at := time.Now()
		for _, config := range configs {
			if changed[a.numbers[config.DataID]], err = a.hear("long polls", client, config, at); err != nil {
				return err
			}
		}
		if err := sendPoll(connection, PollBody(a.known(chosen, changed))); err != nil {
			return err
		}
	}
}

func (a *audience) awaitPushes(client *GRPC) error {
	for push := range client.Pushes {
		at := time.Now()
		var config Config
		if err := json.Unmarshal(push.Body, &config); err != nil {
			return err
		}
		known, err := a.hear("gRPC listeners", client, config, at)
		if err != nil {
			return err
		}
		if _, err := client.Differing(known); err != nil {
			return err
		}
	}
	return ErrStreamEnded
}

// join adds a long poll or a gRPC listener.
func (a *audience) join(b *testing.B, polls bool, member *launcher.Member, chosen []int) {
	if polls {
		connection, err := net.Dial("tcp", member.NacosAddress)
		must.Succeed(b, err)
		b.Cleanup(func() { connection.Close() })
		must.Succeed(b, sendPoll(connection, PollBody(a.known(chosen, nil))))
		go func() { a.fail(a.poll(connection, HTTP{Address: member.NacosAddress}, chosen)) }()
		return
	}
	client := Connect(b, member.NacosAddress, "127.0.0.1")
	differing, err := client.Differing(a.known(chosen, nil)...)
	if err != nil || len(differing) > 0 {
		b.Fatalf("listen: %v %v", differing, err)
	}
	go func() { a.fail(a.awaitPushes(client)) }()
}

// BenchmarkListeners measures from the sending of a publish to the notice at each listener.
func BenchmarkListeners(b *testing.B) {
	scaled := func(n float64, least int) int { return max(int(n**scale), least) }
	each, configs, changes := scaled(5000, 3), scaled(50000, 400), scaled(400, 40)
	cluster := Start(b, 3, fmt.Sprint("--memory-bytes=", *memoryBytes))
	writer := func(i int) HTTP { return HTTP{Address: cluster.Member(i % 3).NacosAddress} }
	a := &audience{configs: make([]Known, configs), numbers: map[string]int{},
		sent: make([]atomic.Pointer[time.Time], configs), delays: map[string][]time.Duration{}}
	inParallel(b, configs, func(i int) error {
		value := randomText(valueBytes)
		a.configs[i] = Known{numbered(i), MD5(value)}
		return writer(i).Publish(numbered(i), value, nil)
	})
	for i, known := range a.configs {
		a.numbers[known.DataID] = i
	}
	begin, listenersOf := time.Now(), make([]int, configs)
	for i := range 2 * each {
		var chosen []int
		for len(chosen) < configsOfAListener {
			if config := rand.IntN(configs); !slices.Contains(chosen, config) {
				chosen = append(chosen, config)
				listenersOf[config]++
			}
		}
		a.join(b, i%2 == 0, cluster.Member(i%3), chosen)
	}
	joining := time.Since(begin)
	for _, member := range cluster.Members {
		must.Succeed(b, member.WaitIdle(Patience))
	}
	// A collection in this process would count as a delay of the members.
	runtime.GC()
	defer debug.SetGCPercent(debug.SetGCPercent(1000))

	notices, ticker := 0, time.NewTicker(changeInterval)
	defer ticker.Stop()
	for i, config := range rand.Perm(configs)[:changes] {
		<-ticker.C
		notices += listenersOf[config]
		a.sent[config].Store(new(time.Now()))
		// A slow publish does not hold the next one back.
		go func() { a.fail(writer(i).Publish(numbered(config), randomText(valueBytes), nil)) }()
	}
	must.Eventually(b, "the notices", func(context.Context) error {
		a.mutex.Lock()
		defer a.mutex.Unlock()
		must.Succeed(b, a.failure)
		if heard := len(a.delays["long polls"]) + len(a.delays["gRPC listeners"]); heard != notices {
			return must.NotYet("%d of %d", heard, notices)
		}
		return nil
	})

	a.mutex.Lock()
	defer a.mutex.Unlock()
	fmt.Printf("\n%d listeners, each on %d of %d configurations, joined in %v. %d changes, one each %v.\n\n",
		2*each, configsOfAListener, configs, joining.Round(time.Millisecond), changes, changeInterval)
	fmt.Println("| listeners | notices | p50 | p99 | longest |\n|---|---|---|---|---|")
	for _, protocol := range []string{"long polls", "gRPC listeners"} {
		delays := a.delays[protocol]
		slices.Sort(delays)
		fmt.Printf("| %d %s | %d | %v | %v | %v |\n", each, protocol, len(delays), percentile(delays, 50),
			percentile(delays, 99), percentile(delays, 100))
		if percentile(delays, 99) > delayMax {
			b.Errorf("%s: p99 is above %v", protocol, delayMax)
		}
	}
	checkMemory(b, cluster)
}

func checkMemory(b *testing.B, cluster *launcher.Cluster) {
	fmt.Println()
	for _, member := range cluster.Members {
		peak := memoryOf(b, member, "VmHWM")
		fmt.Printf("%s has used at most %d of %d MiB.\n", member.Name, peak>>20, *memoryBytes>>20)
		if peak > *memoryBytes {
			b.Errorf("%s has used more than --memory-bytes", member.Name)
		}
	}
}
