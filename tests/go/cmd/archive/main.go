// SPDX-License-Identifier: Apache-2.0

// Command archive is `tools/dev bench archive`.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

var (
	server      = flag.String("server", "", "Datum's server")
	only        = flag.String("only", "switch,delay,cpu,replay,large", "parts, separated by commas; with --s3 also idle and day")
	useS3       = flag.Bool("s3", false, "archive to a SeaweedFS on this machine, and not to a folder")
	latency     = flag.Duration("latency", 0, "with --s3: added to each request")
	idleTime    = flag.Duration("idle", 20*time.Minute, "the length of the part idle")
	objects     = flag.Int64("objects", 86_400, "the log objects of the part day")
	encrypt     = flag.Bool("encrypt", false, "encrypt the archive")
	callers     = flag.Int("callers", 64, "how many puts are under way")
	duration    = flag.Duration("duration", 10*time.Second, "of a load; one that ends with a kill has about half")
	rounds      = flag.Int("rounds", 4, "how often switch, delay and cpu measure")
	gibibytes   = flag.Float64("gib", 10, "the size of all values in the part large")
	memoryBytes = flag.Int64("memory-bytes", 1<<30, "the servers' --memory-bytes")
)

const (
	smallValue, largeValue = 256, 4096
	partPatience           = 2 * time.Hour
)

var parts = map[string]func(context.Context) error{
	"switch": measureSwitches,
	"delay":  measureDelay,
	"cpu":    withEachSize(measureCPU),
	"replay": withEachSize(measureReplay),
	"large":  measureLarge,
	"idle":   measureIdle,
	"day":    measureDay,
}

func withEachSize(measure func(ctx context.Context, valueBytes int) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := measure(ctx, smallValue); err != nil {
			return err
		}
		return measure(ctx, largeValue)
	}
}

func row(name, format string, figures ...any) {
	fmt.Printf("  %-28s %s\n", name, fmt.Sprintf(format, figures...))
}

func main() {
	log.SetFlags(0)
	flag.Parse()
	names := strings.Split(*only, ",")
	for _, name := range names {
		if parts[name] == nil {
			log.Fatalf("--only: there is no part %q", name)
		}
		if !*useS3 && (name == "idle" || name == "day" || *latency != 0) {
			log.Fatal("--latency, idle and day need --s3")
		}
	}
	if *callers < 1 || *rounds < 1 || *duration < time.Second {
		log.Fatal("--callers and --rounds must be at least 1, and --duration at least 1s")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	fmt.Printf("S3: %v, encrypted: %v, callers: %d\n", *useS3, *encrypt, *callers)
	for _, name := range names {
		fmt.Println(name)
		ctx, cancel := context.WithTimeout(ctx, partPatience)
		err := parts[name](ctx)
		cancel()
		if err != nil {
			log.Fatalf("%s: %v", name, err)
		}
	}
}
