// SPDX-License-Identifier: Apache-2.0

// fault runs clusters of real processes with faults. `tools/dev fault` builds and runs it.
package main

import (
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/soak"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: fault failover|nemesis|power|soak [flags]")
		os.Exit(2)
	}
	// Ctrl-C also ends the members. The next run removes their namespaces and disks.
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt, syscall.SIGTERM)
	go func() {
		<-interrupted
		fmt.Fprintln(os.Stderr, "fault: interrupted; the next run removes the namespaces and disks")
		os.Exit(130)
	}()
	os.Exit(dispatch(os.Args[1], os.Args[2:]))
}

func dispatch(verb string, arguments []string) int {
	var good bool
	var err error
	switch verb {
	case "failover":
		good, err = failover(arguments)
	case "nemesis":
		good, err = nemesis(arguments)
	case "power":
		good, err = power(arguments)
	case "soak":
		good, err = runSoak(arguments)
	default:
		fmt.Fprintf(os.Stderr, "fault: there is no verb %q\n", verb)
		return 2
	}
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, "fault:", err)
		return 1
	case !good:
		return 1
	}
	return 0
}

func failover(arguments []string) (bool, error) {
	flags := flag.NewFlagSet("failover", flag.ExitOnError)
	server := flags.String("server", os.Getenv(launcher.ServerVariable), "the binary of our server")
	etcd := flags.String("etcd", "", "etcd's binary, to be measured in the same run")
	rounds := flags.Int("rounds", 20, "number of failures of each kind")
	kinds := flags.String("kinds", strings.Join(fault.FailureNames(), ","),
		"the kinds of failures, separated by commas")
	extra := flags.String("flags", "", "more flags for every member, separated by spaces")
	quiet := flags.Bool("quiet-load", false,
		"count elections while nothing fails, but the machine is overloaded")
	minutes := flags.Float64("minutes", 2, "with --quiet-load: duration for each set of flags")
	variants := flags.String("variants",
		";--heartbeat-interval=50 --election-timeout=500;--heartbeat-interval=20 --election-timeout=200",
		"with --quiet-load: the sets of flags, separated by semicolons")
	_ = flags.Parse(arguments)
	if *quiet {
		return countElections(*server, strings.Split(*variants, ";"), *minutes)
	}
	options := fault.FailoverOptions{
		Servers: map[string]string{"datum": *server, "etcd": *etcd},
		Order:   []string{"datum"},
		Flags:   strings.Fields(*extra),
		Kinds:   strings.Split(*kinds, ","),
		Rounds:  *rounds,
	}
	if *etcd != "" {
		options.Order = append(options.Order, "etcd")
	}
	return fault.MeasureFailover(options)
}

func nemesis(arguments []string) (bool, error) {
	flags := flag.NewFlagSet("nemesis", flag.ExitOnError)
	server := flags.String("server", os.Getenv(launcher.ServerVariable), "the binary of our server")
	minutes := flags.Float64("minutes", 30, "duration of the run")
	seed := flags.Uint64("seed", uint64(time.Now().UnixNano()%1_000_000), "seed for the order of the faults")
	local := flags.Bool("local", !must.IsRoot(), "run without root, so without namespaces and disks")
	only := flags.String("only", "",
		"the allowed faults, separated by commas: "+strings.Join(fault.FaultNames(), ","))
	extra := flags.String("flags", "", "more flags for every member, separated by spaces")
	longLog := flags.Bool("long-log", false, "members keep a long log, so they need no snapshots")
	_ = flags.Parse(arguments)
	options := fault.NemesisOptions{Binary: *server, Flags: strings.Fields(*extra), Seed: *seed,
		Local: *local, ShortLog: !*longLog, Length: time.Duration(*minutes * float64(time.Minute)),
		Print: printWithTime}
	if *only != "" {
		options.Only = strings.Split(*only, ",")
	}
	return true, fault.RunNemesis(options)
}

func runSoak(arguments []string) (bool, error) {
	flags := flag.NewFlagSet("soak", flag.ExitOnError)
	server := flags.String("server", os.Getenv(launcher.ServerVariable), "the binary of our server")
	datumctl := flags.String("datumctl", os.Getenv("DATUMCTL"), "the binary of datumctl")
	minutes := flags.Float64("minutes", 20, "duration of the run")
	seed := flags.Uint64("seed", uint64(time.Now().UnixNano()%1_000_000), "seed for the order of the faults")
	local := flags.Bool("local", !must.IsRoot(), "run without root, so with pauses for partitions")
	sanitized := flags.Bool("sanitized", false,
		"the server has a sanitizer: it may be ten times slower, and its memory has no bounds")
	_ = flags.Parse(arguments)
	if *sanitized {
		launcher.Slowdown = 10
	}
	return true, soak.Run(soak.Options{Server: *server, Datumctl: *datumctl, Seed: *seed, Local: *local,
		Sanitized: *sanitized, Length: time.Duration(*minutes * float64(time.Minute)), Print: printWithTime})
}

func power(arguments []string) (bool, error) {
	flags := flag.NewFlagSet("power", flag.ExitOnError)
	server := flags.String("server", os.Getenv(launcher.ServerVariable), "the binary of our server")
	rounds := flags.Int("rounds", 10, "number of power cuts")
	seed := flags.Uint64("seed", 1, "seed for the times of the power cuts")
	_ = flags.Parse(arguments)
	return true, fault.LosePower(fault.PowerOptions{Binary: *server, Rounds: *rounds, Seed: *seed,
		Print: printWithTime})
}

func printWithTime(format string, arguments ...any) {
	fmt.Printf(time.Now().Format("15:04:05 ")+format+"\n", arguments...)
}

// countElections returns false if there were elections with the first set of flags, which is the
// default. The other sets are only measured.
func countElections(server string, variants []string, minutes float64) (bool, error) {
	good := true
	for i, variant := range variants {
		rose, err := fault.CountNeedlessElections(server, strings.Fields(variant),
			time.Duration(minutes*float64(time.Minute)))
		if err != nil {
			return false, err
		}
		again, err := fault.CountElectionsAfterPauses(server, strings.Fields(variant), 10,
			3*time.Second)
		if err != nil {
			return false, err
		}
		good = good && (i > 0 || rose+again == 0)
	}
	return good, nil
}
