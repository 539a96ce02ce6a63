// SPDX-License-Identifier: Apache-2.0

// Package fault runs clusters of real processes with faults: signals, broken networks, disks that
// are full, frozen or failing, membership changes, and deleted data directories.
package fault

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"datum.dev/tests/environment/slow"
	"datum.dev/tests/launcher"
)

// All names that this process creates begin with this prefix and its pid. So a later run can remove
// what a dead process has left behind.
const ownedPrefix = "datum"

// No device has this address. The bridge sends frames for it to all members, but no member accepts
// them.
const nobodysAddress = "02:00:00:00:0f:0f"

// Network has a network namespace for each member, and a bridge that connects the namespaces with
// this process. To cut a connection, it adds a permanent neighbour entry with an unused address.
// The kernel then drops packets in one direction without an error, and connections stay open. Needs
// root.
type Network struct {
	bridge string
	subnet string
	names  []string
}

var networksMade, routesMade atomic.Int64

var ownSubnet = sync.OnceValues(func() (string, error) {
	for i := range 250 {
		if subnet := fmt.Sprintf("10.77.%d", (os.Getpid()+i)%250+1); launcher.Reserve(subnet) {
			return subnet, nil
		}
	}
	return "", errors.New("no free subnet in 10.77.0.0/16")
})

// Host is the number of this process in Cut and Heal. The clients run here.
const Host = -1

// NewNetwork creates n namespaces.
func NewNetwork(n int) (*Network, error) {
	SweepNetworks()
	subnet, err := ownSubnet()
	if err != nil {
		return nil, err
	}
	// The kernel removes a namespace some time after it was deleted, so each name is used only
	// once.
	pid, made := os.Getpid(), networksMade.Add(1)
	network := &Network{
		bridge: fmt.Sprintf("db%dn%d", pid, made),
		subnet: subnet,
	}
	steps := [][]string{
		{"link", "add", network.bridge, "type", "bridge"},
		{"link", "set", network.bridge, "up"},
		{"addr", "add", network.address(Host) + "/24", "dev", network.bridge},
	}
	for i := 0; i < n; i++ {
		name := fmt.Sprintf("%s-%d-%d-%d", ownedPrefix, pid, made, i)
		veth := fmt.Sprintf("dv%dn%dx%d", pid, made, i)
		network.names = append(network.names, name)
		steps = append(steps,
			[]string{"netns", "add", name},
			[]string{"link", "add", veth, "type", "veth", "peer", "name", "eth0", "netns", name},
			[]string{"link", "set", veth, "master", network.bridge, "up"},
			[]string{"-n", name, "addr", "add", network.address(i) + "/24", "dev", "eth0"},
			[]string{"-n", name, "link", "set", "eth0", "up"},
			[]string{"-n", name, "link", "set", "lo", "up"})
	}
	for _, step := range steps {
		if err := run("ip", step...); err != nil {
			network.Close()
			return nil, err
		}
	}
	return network, nil
}

// Place returns the address of member i, and the command prefix that runs it in its namespace.
func (n *Network) Place(i int) launcher.Place {
	return launcher.Place{Host: n.address(i), Prefix: []string{"ip", "netns", "exec", n.names[i]}}
}

// HostAddress is the address at which the members reach this process.
func (n *Network) HostAddress() string { return n.address(Host) }

func (n *Network) address(i int) string {
	if i == Host {
		return n.subnet + ".254"
	}
	return fmt.Sprintf("%s.%d", n.subnet, i+1)
}

// Cut drops all packets from one member to another. The opposite direction stays open.
func (n *Network) Cut(from, to int) error {
	return n.neighbour(from, "replace", n.address(to), "lladdr", nobodysAddress, "dev",
		n.device(from), "nud", "permanent")
}

// Heal ends a Cut. It does nothing if there is none.
func (n *Network) Heal(from, to int) error {
	err := n.neighbour(from, "del", n.address(to), "dev", n.device(from))
	if err != nil && strings.Contains(err.Error(), "No such file") {
		return nil
	}
	return err
}

// Isolate disconnects a member from the other members and from this process, in both directions.
func (n *Network) Isolate(i int) error { return n.withOthers(i, n.Cut, n.Cut) }

// Deafen drops all packets to a member. Packets from it still arrive.
func (n *Network) Deafen(i int) error {
	return n.withOthers(i, nil, n.Cut)
}

// HealAll ends every cut.
func (n *Network) HealAll() error {
	for i := range n.names {
		if err := n.withOthers(i, n.Heal, n.Heal); err != nil {
			return err
		}
	}
	return nil
}

// RouteThrough sends the packets between members through these links, until they are closed. Open
// connections follow. Meanwhile, a Cut between members has no effect.
func (n *Network) RouteThrough(links *slow.Links) error {
	for a := range n.names {
		for b := range a {
			pair := fmt.Sprintf("dt%xn%x", os.Getpid(), routesMade.Add(1))
			if err := links.Route(pair+"a", pair+"b"); err != nil {
				return err
			}
			if err := errors.Join(n.addRoute(a, b, pair+"a"), n.addRoute(b, a, pair+"b")); err != nil {
				return err
			}
		}
	}
	return nil
}

func (n *Network) addRoute(from, to int, device string) error {
	name, source := n.names[from], n.address(from)
	return errors.Join(run("ip", "link", "set", device, "netns", name),
		// The default queue would drop packets whenever this process waits for the CPU.
		run("ip", "-n", name, "link", "set", device, "txqueuelen", "10000", "up"),
		run("ip", "-n", name, "addr", "add", source, "peer", n.address(to), "dev", device))
}

func (n *Network) withOthers(i int, outwards, inwards func(from, to int) error) error {
	for other := Host; other < len(n.names); other++ {
		if other == i {
			continue
		}
		if outwards != nil {
			if err := outwards(i, other); err != nil {
				return err
			}
		}
		if err := inwards(other, i); err != nil {
			return err
		}
	}
	return nil
}

func (n *Network) device(i int) string {
	if i == Host {
		return n.bridge
	}
	return "eth0"
}

func (n *Network) neighbour(i int, arguments ...string) error {
	line := append([]string{"neigh"}, arguments...)
	if i != Host {
		line = append([]string{"-n", n.names[i]}, line...)
	}
	return run("ip", line...)
}

// Close removes the namespaces. The members must have ended.
func (n *Network) Close() {
	for _, name := range n.names {
		_ = run("ip", "netns", "del", name)
	}
	_ = run("ip", "link", "del", n.bridge)
}

// SweepNetworks removes the namespaces and bridges of processes that have ended.
func SweepNetworks() {
	names, err := exec.Command("ip", "netns", "list").Output()
	if err != nil {
		return
	}
	for _, line := range strings.Split(string(names), "\n") {
		var pid, number int
		if _, err := fmt.Sscanf(line, ownedPrefix+"-%d-%d", &pid, &number); err != nil || alive(pid) {
			continue
		}
		_ = run("ip", "netns", "del", strings.Fields(line)[0])
	}
	bridges, _ := filepath.Glob("/sys/class/net/db*")
	for _, bridge := range bridges {
		var pid, number int
		if _, err := fmt.Sscanf(filepath.Base(bridge), "db%dn%d", &pid, &number); err == nil && !alive(pid) {
			_ = run("ip", "link", "del", filepath.Base(bridge))
		}
	}
}

func alive(pid int) bool { return syscall.Kill(pid, 0) == nil }

func run(name string, arguments ...string) error {
	output, err := exec.Command(name, arguments...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(arguments, " "), err,
			strings.TrimSpace(string(output)))
	}
	return nil
}
