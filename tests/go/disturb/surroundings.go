// SPDX-License-Identifier: Apache-2.0

package disturb

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"datum.dev/tests/launcher"
	"golang.org/x/net/dns/dnsmessage"
)

// Isolate gives a command a network and mounts of its own, which end with it. The other functions of
// this file are for such a process.
func Isolate(command *exec.Cmd) {
	command.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS,
		Pdeathsig: syscall.SIGKILL}
}

func execute(line ...string) error {
	if output, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, output)
	}
	return nil
}

// MountDisk mounts a small disk in memory.
func MountDisk(path string, megabytes int) error {
	if err := os.MkdirAll(path, 0o755); err != nil {
		return err
	}
	return syscall.Mount("none", path, "tmpfs", 0, fmt.Sprintf("size=%dm", megabytes))
}

// FillDisk appends to a file until its disk is full.
func FillDisk(path string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()
	for block := make([]byte, 1<<20); err == nil; {
		_, err = file.Write(block)
	}
	if errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	return err
}

// ForgetIdleConnections puts a firewall around a member's namespace. It silently drops the packets of
// a connection that was idle for this time, or that is older than the firewall.
func ForgetIdleConnections(place launcher.Place, idle time.Duration) error {
	if len(place.Prefix) == 0 {
		return errors.New("a firewall needs a member with a namespace")
	}
	return execute(slices.Concat(place.Prefix, []string{"sh", "-ec", fmt.Sprintf(`
		for hook in input output; do
			nft "table ip firewall { chain $hook { type filter hook $hook priority 0; ct state invalid drop; }; }"
		done
		echo %.0f >/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established
		echo 0 >/proc/sys/net/netfilter/nf_conntrack_tcp_loose`, idle.Seconds())})...)
}

// DropPackets cuts a member of a fault.Network off for this time. The kernel ends the gap, because
// on a busy machine a command would be seconds late.
func DropPackets(place launcher.Place, length time.Duration) error {
	err := execute("nft", fmt.Sprintf(`table bridge gap {
		set cut { type ipv4_addr; flags timeout; elements = { %s timeout %dms }; }
		chain from_member { type filter hook prerouting priority 0; ip saddr @cut drop; }
		chain to_member { type filter hook postrouting priority 0; ip daddr @cut drop; }
	}`, place.Host, length.Milliseconds()))
	time.Sleep(length)
	return err
}

// A NameServer knows the PeerName of some places.
type NameServer struct {
	places []launcher.Place
	delays sync.Map
}

// Never is the delay of a name that gets no answer.
const Never = time.Duration(-1)

// ServeNames starts a name server at an address of this process, and makes it the only one for this
// mount namespace. It writes a file into the directory.
func ServeNames(address, directory string, places []launcher.Place) (*NameServer, error) {
	socket, err := net.ListenPacket("udp", address+":53")
	if err != nil {
		return nil, err
	}
	server := &NameServer{places: places}
	go func() {
		for packet := make([]byte, 1500); ; {
			length, from, err := socket.ReadFrom(packet)
			if err != nil {
				return
			}
			var message dnsmessage.Message
			if message.Unpack(packet[:length]) != nil || len(message.Questions) != 1 {
				continue
			}
			if reply, delay := server.answer(message); delay != Never {
				time.AfterFunc(delay, func() { _, _ = socket.WriteTo(reply, from) })
			}
		}
	}()
	settings := filepath.Join(directory, "resolv.conf")
	if err := os.WriteFile(settings, []byte("nameserver "+address+"\n"), 0o644); err != nil {
		return nil, err
	}
	return server, syscall.Mount(settings, "/etc/resolv.conf", "", syscall.MS_BIND, "")
}

// Delay holds back the answers for a name.
func (s *NameServer) Delay(name string, delay time.Duration) { s.delays.Store(name, delay) }

func (s *NameServer) answer(message dnsmessage.Message) ([]byte, time.Duration) {
	question := message.Questions[0]
	name := strings.TrimSuffix(question.Name.String(), ".")
	message.Response, message.RecursionAvailable, message.Additionals = true, true, nil
	i := slices.IndexFunc(s.places, func(place launcher.Place) bool { return place.PeerName == name })
	if i < 0 {
		message.RCode = dnsmessage.RCodeNameError
	} else if question.Type == dnsmessage.TypeA {
		message.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class},
			Body:   &dnsmessage.AResource{A: [4]byte(net.ParseIP(s.places[i].Host).To4())}}}
	}
	reply, _ := message.Pack()
	delay, _ := s.delays.LoadOrStore(name, time.Duration(0))
	return reply, delay.(time.Duration)
}
