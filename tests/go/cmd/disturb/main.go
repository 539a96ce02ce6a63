// SPDX-License-Identifier: Apache-2.0

// Command disturb is `tools/dev disturb`, which also builds the programs of the other clients.
package main

import (
	"encoding/json"
	"flag"
	"log"
	"os"
	"regexp"
	"time"

	"datum.dev/tests/disturb"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) == 3 && os.Args[1] == "play" {
		play(os.Args[2])
		return
	}
	var options disturb.Options
	flag.StringVar(&options.Datum, "server", "", "Datum's server")
	flag.StringVar(&options.Etcd, "etcd", "", "etcd's server; by default it is built")
	flag.StringVar(&options.Programs, "programs", "", "the folder with the program library and the folder jars")
	flag.IntVar(&options.Rounds, "rounds", 1, "runs of each cell")
	flag.IntVar(&options.Jobs, "jobs", 8, "clusters that run at the same time")
	flag.BoolVar(&options.Details, "details", false, "print the numbers and error texts of each client")
	only := flag.String("only", "", "a regular expression for the rows")
	flag.Parse()
	if flag.NArg() > 0 || options.Datum == "" || options.Programs == "" || options.Rounds < 1 || options.Jobs < 1 {
		flag.Usage()
		os.Exit(2)
	}
	if !must.IsRoot() {
		log.Fatal("disturb needs root, because it makes networks and mounts disks")
	}
	var err error
	options.Only, err = regexp.Compile(*only)
	check(err)
	if options.Etcd == "" {
		options.Etcd, err = launcher.Stock("server")
		check(err)
	}
	check(disturb.Compare(options))
}

func play(argument string) {
	// A client without a time limit may wait forever.
	time.AfterFunc(5*time.Minute, func() { log.Fatal("the run hangs") })
	var run disturb.Run
	check(json.Unmarshal([]byte(argument), &run))
	scores, err := run.Play(os.Getenv("TEST_TMPDIR"))
	check(err)
	check(json.NewEncoder(os.Stdout).Encode(scores))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
