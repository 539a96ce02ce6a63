// SPDX-License-Identifier: Apache-2.0

package loads

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	keysInTxn   = 100
	keyMeasured = "measured"
)

var manyValue = string(bytes.Repeat([]byte("v"), 256))

// fillInTxns puts keys of 256 bytes. Their names are "many/" and a number.
func fillInTxns(ctx context.Context, client *clientv3.Client, keys int) error {
	const clients = 16
	return together(clients, func(i int) error {
		for first := i * keysInTxn; first < keys; first += clients * keysInTxn {
			puts := make([]clientv3.Op, 0, keysInTxn)
			for key := first; key < min(keys, first+keysInTxn); key++ {
				puts = append(puts, clientv3.OpPut(nameOf(key), manyValue))
			}
			if _, err := client.Txn(ctx).Then(puts...).Commit(); err != nil {
				return err
			}
		}
		return nil
	})
}

func nameOf(key int) string { return fmt.Sprintf("many/%09d", key) }

// change puts a key again and again. `key` chooses it each time.
func change(ctx context.Context, client *clientv3.Client, key func() string, times int) error {
	const clients = 64
	return together(clients, func(int) error {
		for range times / clients {
			if _, err := client.Put(ctx, key(), manyValue); err != nil {
				return err
			}
		}
		return nil
	})
}

type request struct {
	name string
	call func() error
}

func firstVersion(ctx context.Context, client *clientv3.Client, then clientv3.OpOption) func() error {
	return func() error {
		got, err := client.Get(ctx, keyMeasured, then)
		if err == nil && (len(got.Kvs) != 1 || string(got.Kvs[0].Value) != "first") {
			err = fmt.Errorf("the first version of a key is missing")
		}
		return err
	}
}

// requestsFor returns one request of each kind. `then` selects the old revision.
func requestsFor(ctx context.Context, client *clientv3.Client, keys int, then clientv3.OpOption) []request {
	all := clientv3.WithRange("many0")
	page := func(options ...clientv3.OpOption) func() error {
		return func() error {
			at := nameOf(rand.IntN(max(1, keys-500)))
			got, err := client.Get(ctx, at, append(options, all, clientv3.WithLimit(500))...)
			if err == nil && len(got.Kvs) != min(500, keys) {
				err = fmt.Errorf("a page has %d keys", len(got.Kvs))
			}
			return err
		}
	}
	count := func(options ...clientv3.OpOption) func() error {
		return func() error {
			got, err := client.Get(ctx, "many/", append(options, all, clientv3.WithCountOnly())...)
			if err == nil && got.Count != int64(keys) {
				err = fmt.Errorf("%d of %d keys were counted", got.Count, keys)
			}
			return err
		}
	}
	return []request{
		{countOfAll, count()},
		{"count of all, old revision", count(then)},
		{pageOf500, page()},
		{"page of 500, old revision", page(then)},
		{"one key", func() error { _, err := client.Get(ctx, nameOf(rand.IntN(keys))); return err }},
		{"put", func() error { _, err := client.Put(ctx, nameOf(rand.IntN(keys)), "v"); return err }},
	}
}

func timesOf(requests []request) ([]Figure, error) {
	var figures []Figure
	for _, measured := range requests {
		// The first calls may start background work, such as counting.
		var latencies []time.Duration
		for range 101 {
			began := time.Now()
			if err := measured.call(); err != nil {
				return figures, fmt.Errorf("%s: %w", measured.name, err)
			}
			latencies = append(latencies, time.Since(began))
		}
		figures = append(figures, Figure{measured.name, percentile(latencies, 0.5), "ms"},
			Figure{measured.name + ", longest", percentile(latencies, 1), "ms"})
	}
	return figures, nil
}

// runManyKeys measures requests whose cost must not grow with the number of keys or versions.
func runManyKeys(ctx context.Context, server Server, scale Scale) ([]Figure, error) {
	client, err := connect(server)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	keys, changes := scale.of(10_000_000), scale.of(100_000)
	began := time.Now()
	if err := fillInTxns(ctx, client, keys); err != nil {
		return nil, err
	}
	figures := []Figure{{"keys written", float64(keys) / time.Since(began).Seconds(), "/s"},
		{"memory", server.memory("VmRSS") / 1e6, "MB"}}
	first, err := client.Put(ctx, keyMeasured, "first")
	if err != nil {
		return nil, err
	}
	if err := change(ctx, client, func() string { return nameOf(rand.IntN(keys)) }, changes); err != nil {
		return nil, err
	}
	then := clientv3.WithRev(first.Header.Revision)
	more, err := timesOf(requestsFor(ctx, client, keys, then))
	if figures = append(figures, more...); err != nil {
		return figures, err
	}
	if err := change(ctx, client, func() string { return keyMeasured }, scale.of(1_000_000)); err != nil {
		return figures, err
	}
	more, err = timesOf([]request{{oldestVersion, firstVersion(ctx, client, then)}})
	if err != nil {
		return figures, err
	}
	figures = append(append(figures, more...), Figure{peakMemory, server.memory("VmHWM") / 1e6, "MB"})
	took, err := timeOfRestart(ctx, server)
	return append(figures, Figure{restartTime, took, "s"}), err
}

func timeOfRestart(ctx context.Context, server Server) (float64, error) {
	if err := server.Stop(); err != nil {
		return 0, err
	}
	began := time.Now()
	if err := server.Start(); err != nil {
		return 0, err
	}
	for {
		client, err := connect(server)
		if err == nil {
			short, cancel := context.WithTimeout(ctx, time.Second)
			_, err = client.Get(short, keyMeasured)
			cancel()
			client.Close()
		}
		if err == nil || ctx.Err() != nil {
			return time.Since(began).Seconds(), err
		}
		time.Sleep(20 * time.Millisecond)
	}
}
