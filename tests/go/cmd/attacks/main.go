// SPDX-License-Identifier: Apache-2.0

// attacks measures how much a hostile client disturbs other clients.
//
// An honest client sends puts and gets, while another process attacks the server. The same attack
// is then run on a socket that discards everything. This shows how much of the delay is caused by
// the attacking process itself. The result is the ratio of the two 99th percentiles, each the median
// of all rounds, because that of a single round can vary by a factor of 5.
package main

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"datum.dev/tests/attacks"
	"datum.dev/tests/launcher"
)

const (
	idleConnections = 10_000
	callPause       = 5 * time.Millisecond
	p99RatioMax     = 2
	idlePlainKiB    = 40
	idleTLSKiB      = 64
	growthMaxMiB    = 1024 // the sum of a member's memory limits
)

func main() {
	server := flag.String("server", "", "the binary of our server")
	only := flag.String("only", "", "run only these attacks (or idle), separated by commas")
	duration := flag.Duration("duration", 10*time.Second, "duration of each attack")
	rounds := flag.Int("rounds", 5, "number of measurements of each attack")
	attack := flag.String("attack", "", "internal: only run this attack on --address")
	address := flag.String("address", "", "internal: the target of --attack")
	sink := flag.Bool("sink", false, "internal: only discard received data")
	flag.Parse()
	switch {
	case *sink:
		runSink()
	case *attack != "":
		runAttack(*attack, *address, *duration)
	default:
		if err := measure(*server, *only, *duration, *rounds); err != nil {
			fmt.Fprintln(os.Stderr, "attacks:", err)
			os.Exit(1)
		}
	}
}

func runSink() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println(listener.Addr())
	attacks.Sink(listener)
}

func runAttack(name, address string, duration time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), duration)
	defer cancel()
	for _, attack := range attacks.All {
		if attack.Name == name {
			fmt.Println(attack.Run(ctx, address))
		}
	}
}

// ourselves returns a command that runs this binary, and that is killed when this process ends.
func ourselves(flags ...string) *exec.Cmd {
	command := exec.Command("/proc/self/exe", flags...)
	command.Stderr = os.Stderr
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return command
}

func startSink() (string, func(), error) {
	command := ourselves("--sink")
	out, err := command.StdoutPipe()
	if err != nil {
		return "", nil, err
	}
	if err := command.Start(); err != nil {
		return "", nil, err
	}
	var address string
	_, err = fmt.Fscanln(out, &address)
	return address, func() { _ = command.Process.Kill(); _ = command.Wait() }, err
}

// median sorts the durations.
func median(durations []time.Duration) time.Duration {
	slices.Sort(durations)
	return durations[len(durations)/2]
}

// p99During returns the 99th percentile of an honest client's calls during an attack, and the
// amount of work that the attacker has done.
func p99During(member *launcher.Member, attack, address string, duration time.Duration) (time.Duration, string, error) {
	command := ourselves("--attack="+attack, "--address="+address, "--duration="+duration.String())
	var done strings.Builder
	command.Stdout = &done
	client, err := launcher.Connect(member.Endpoint())
	if err != nil {
		return 0, "", err
	}
	defer client.Close()
	if err := command.Start(); err != nil {
		return 0, "", err
	}
	var latencies []time.Duration
	ctx, cancel := context.WithTimeout(context.Background(), duration+time.Minute)
	defer cancel()
	time.Sleep(duration / 10) // the attack begins
	for until := time.Now().Add(duration * 8 / 10); time.Now().Before(until); time.Sleep(callPause) {
		began := time.Now()
		if len(latencies)%2 == 0 {
			_, err = client.Put(ctx, "honest", "value")
		} else {
			_, err = client.Get(ctx, "honest")
		}
		if err != nil {
			return 0, "", err
		}
		latencies = append(latencies, time.Since(began))
	}
	if err := command.Wait(); err != nil {
		return 0, "", err
	}
	slices.Sort(latencies)
	return latencies[len(latencies)*99/100], strings.TrimSpace(done.String()), nil
}

// memoryMiB returns a field of /proc/PID/status.
func memoryMiB(member *launcher.Member, field string) float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", member.Pid()))
	_, rest, _ := strings.Cut(string(status), field+":")
	var kib float64
	_, _ = fmt.Sscan(rest, &kib)
	return kib / 1024
}

func residentMiB(member *launcher.Member) float64 { return memoryMiB(member, "VmRSS") }

type target struct {
	member     *launcher.Member
	plain, tls string // addresses
}

// start returns a new member, and the function that ends it.
func start(server string) (target, func(), error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return target{}, nil, err
	}
	secure := listener.Addr().String()
	_ = listener.Close()
	cluster, err := launcher.Start(1, server, "--auto-tls", "--listen-metrics-urls=https://"+secure)
	if err != nil {
		return target{}, nil, err
	}
	member := cluster.Member(0)
	return target{member, member.Endpoint(), secure}, func() { cluster.Close() }, nil
}

func measure(server, only string, duration time.Duration, rounds int) error {
	at, end, err := start(server)
	if err != nil {
		return err
	}
	defer end()
	member := at.member
	client, err := launcher.Connect(member.Endpoint())
	if err != nil {
		return err
	}
	for i := range 10 {
		if _, err := client.Put(context.Background(), fmt.Sprint("large", i), strings.Repeat("x", 100_000)); err != nil {
			return err
		}
	}
	_ = client.Close()
	wanted := func(name string) bool { return only == "" || strings.Contains(","+only+",", ","+name+",") }
	broken := false
	if wanted("idle") {
		for _, secure := range []bool{false, true} {
			bad, err := idle(server, secure)
			if err != nil {
				return fmt.Errorf("idle: %w", err)
			}
			broken = broken || bad
		}
	}
	for _, attack := range attacks.All {
		if !wanted(attack.Name) {
			continue
		}
		bad, err := disturb(at, attack, duration, rounds)
		if err != nil {
			return fmt.Errorf("%s: %w\n%s", attack.Name, err, member.LogTail(20))
		}
		broken = broken || bad
	}
	if broken {
		return fmt.Errorf("a limit was exceeded")
	}
	return nil
}

// idle prints how much memory connections without calls need. It returns true if that is too much.
// It starts a new member, because an old one could reuse memory that it has freed.
func idle(server string, secure bool) (bool, error) {
	at, end, err := start(server)
	if err != nil {
		return false, err
	}
	defer end()
	name, address, kibMax := "plain", at.plain, float64(idlePlainKiB)
	var security *tls.Config
	if secure {
		name, address, kibMax = "TLS", at.tls, idleTLSKiB
		security = &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}
	}
	before := residentMiB(at.member)
	open, err := attacks.OpenIdle(address, idleConnections, security)
	each := (residentMiB(at.member) - before) * 1024 / idleConnections
	fmt.Printf("idle       %-5s %d connections: %.1f KiB each (limit %.0f)\n", name, len(open), each, kibMax)
	for _, connection := range open {
		if connection != nil {
			_ = connection.Close()
		}
	}
	return each > kibMax, err
}

// disturb measures one attack, and returns true if it disturbs others too much.
func disturb(at target, attack attacks.Attack, duration time.Duration, rounds int) (bool, error) {
	fmt.Printf("%-10s %s\n", attack.Name, attack.What)
	address := at.plain
	if attack.TLS {
		address = at.tls
	}
	var attacked, controls []time.Duration // the 99th percentile of each round
	before := residentMiB(at.member)
	// This resets the peak of the resident memory (proc(5)).
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", at.member.Pid()), []byte("5"), 0); err != nil {
		return false, err
	}
	for range rounds {
		sink, end, err := startSink()
		if err != nil {
			return false, err
		}
		control, _, err := p99During(at.member, attack.Name, sink, duration)
		end()
		if err != nil {
			return false, err
		}
		during, done, err := p99During(at.member, attack.Name, address, duration)
		if err != nil {
			return false, err
		}
		attacked, controls = append(attacked, during), append(controls, control)
		fmt.Printf("  p99 %8.2f ms, on a discarding socket %8.2f ms; done: %s; memory %.0f MiB\n",
			during.Seconds()*1e3, control.Seconds()*1e3, done, residentMiB(at.member))
	}
	ratio := float64(median(attacked)) / float64(median(controls))
	growth := memoryMiB(at.member, "VmHWM") - before
	fmt.Printf("  median: p99 %.2f ms, ratio %.2f; memory grew by at most %.0f MiB\n",
		median(attacked).Seconds()*1e3, ratio, growth)
	broken := ratio > p99RatioMax || growth > growthMaxMiB
	if broken {
		fmt.Printf("  failed: ratio %.2f (limit %d), memory grew by %.0f MiB (limit %d)\n", ratio, p99RatioMax, growth, growthMaxMiB)
	}
	return broken, nil
}
