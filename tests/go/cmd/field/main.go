// SPDX-License-Identifier: Apache-2.0

// field measures Datum and etcd on long links and slow disks, and prints a table. Each row has a new
// cluster. Clients are beside their member, so only the links between members are slow.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

var (
	datum     = flag.String("server", "", "the binary of our server")
	etcd      = flag.String("etcd", "", "etcd's binary, to be measured too")
	useTLS    = flag.Bool("tls", false, "use TLS for clients and between members")
	loss      = flag.Bool("loss", false, "lose 1 % of the packets, in network namespaces; needs root")
	moreFlags = flag.String("flags", "", "more flags for both servers, separated by spaces")
	kills     = flag.Int("kills", 3, "kills of the leader for each round trip")
)

type row struct {
	name, title string
	measure     func(context.Context, *site) ([]float64, error)
}

var rows = []row{
	{"snapshot", "snapshot, MB/s of 50", snapshotRate},
	{"puts", "puts of 100 KB, MB/s of 25", putRate},
	{"kill", "pause after kill -9 at 30; 150 ms, s", pauseAfterKill},
	{"renewal", "renewal at a follower, 8 clients, round trips", renewalTrips},
	{"get", "get at the leader, 8 clients, round trips", getTrips},
	{"lock", "lock hand-over at the leader, round trips", lockTrips},
	{"disk", "put; get at a leader whose own fsync stays at 200 ms (2 ms links), ms", slowLeaderDisk},
}

func main() {
	var names []string
	for _, each := range rows {
		names = append(names, each.name)
	}
	only := flag.String("only", strings.Join(names, ","), "rows, separated by commas")
	flag.Parse()
	chosen := strings.Split(*only, ",")
	isUnknown := func(name string) bool { return !slices.Contains(names, name) }
	if *datum == "" || *kills < 1 || flag.NArg() > 0 || slices.ContainsFunc(chosen, isUnknown) {
		flag.Usage()
		os.Exit(2)
	}
	if !printTable(chosen) {
		os.Exit(1)
	}
}

// printTable returns false if a measurement has failed.
func printTable(chosen []string) bool {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	fmt.Printf("Round trips of %v unless stated. Times are medians. TLS: %v. Loss of 1 %%: %v.\n\n",
		roundTrip, *useTLS, *loss)
	fmt.Println("| | Datum | etcd |\n|---|---|---|")
	complete := true
	for _, each := range rows {
		if !slices.Contains(chosen, each.name) {
			continue
		}
		var cells [2]string
		for i, binary := range []string{*datum, *etcd} {
			if binary == "" {
				continue
			}
			var err error
			if cells[i], err = measure(ctx, each, &site{binary: binary, isEtcd: i == 1}); err != nil {
				fmt.Fprintf(os.Stderr, "%s on %s: %v\n", each.name, binary, err)
				cells[i], complete = "failed", false
			}
			if ctx.Err() != nil {
				return false
			}
		}
		fmt.Printf("| %s | %s | %s |\n", each.title, cells[0], cells[1])
	}
	return complete
}

func measure(ctx context.Context, r row, s *site) (string, error) {
	defer s.close()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute+time.Duration(*kills)*20*time.Second)
	defer cancel()
	figures, err := r.measure(ctx, s)
	var texts []string
	for _, figure := range figures {
		texts = append(texts, fmt.Sprintf("%.2f", figure))
	}
	return strings.Join(texts, "; ") + s.remark, err
}
