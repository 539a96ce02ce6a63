// SPDX-License-Identifier: Apache-2.0

// slow runs one member with a slow disk and behind a slow link, for scripts. It prints the member's
// pid. The member's output goes to stderr.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"datum.dev/tests/environment/slow"
)

func check(err error) {
	if err != nil {
		log.Fatal("slow: ", err)
	}
}

func main() {
	fsync := flag.Duration("fsync", 0, "the time that is added to each sync")
	roundTrip := flag.Duration("round-trip", 0, "the round trip of the link")
	advertised := flag.Int("advertised", 0, "the port of 127.0.0.1 that other members call")
	listening := flag.Int("listening", 0, "the port on which the member listens for them")
	flag.Parse()
	if flag.NArg() == 0 || *advertised == 0 || *listening == 0 {
		fmt.Fprintln(os.Stderr, "usage: slow [flags] -- server flag...")
		flag.PrintDefaults()
		os.Exit(2)
	}
	disk, err := slow.NewDisk()
	check(err)
	disk.Delay(*fsync)
	member := exec.Command(flag.Arg(0), flag.Args()[1:]...)
	member.Stdout, member.Stderr = os.Stderr, os.Stderr
	member.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	check(disk.Start(member))
	go func() { _ = member.Process.Signal(<-signals) }()

	var links slow.Links
	links.Set(slow.Link{RoundTrip: *roundTrip})
	check(links.Relay(fmt.Sprint("127.0.0.1:", *advertised), fmt.Sprint("127.0.0.1:", *listening),
		func() int { return member.Process.Pid }))
	fmt.Println(member.Process.Pid)
	check(member.Wait())
}
