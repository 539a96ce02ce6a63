// SPDX-License-Identifier: Apache-2.0

package slow

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// A relay reads this far ahead of the link, so that a late wake-up costs no throughput.
const readAhead = 20 * time.Millisecond

// Relay listens on `address`, and forwards each connection to the member that listens on `target`.
// Both are on 127.0.0.1. `pid` returns that member's current process. It needs no root, but TCP
// itself sees only loopback: there is no slow start, and a dead member closes instead of refusing.
func (l *Links) Relay(address, target string, pid func() int) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	callee := len(l.pids)
	l.pids, l.opened = append(l.pids, pid), append(l.opened, listener)
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			go l.connect(near, target, callee)
		}
	}()
	return nil
}

func (l *Links) connect(near net.Conn, target string, callee int) {
	defer near.Close()
	time.Sleep(l.current().RoundTrip) // TCP's handshake
	far, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer far.Close()
	// The search takes milliseconds, and only a rate needs it.
	caller := sync.OnceValue(func() int { return l.callerOf(near) })
	var both sync.WaitGroup
	both.Go(func() { l.forward(far, near, func() direction { return direction{caller(), callee} }) })
	both.Go(func() { l.forward(near, far, func() direction { return direction{callee, caller()} }) })
	both.Wait()
}

// forward copies one direction of a connection. Its end arrives as late as its bytes do.
func (l *Links) forward(to, from net.Conn, findWay func() direction) {
	// The kernel would grow this buffer to many MB, and hide a thin link from the sender.
	_ = from.(*net.TCPConn).SetReadBuffer(128 << 10)
	pieces := make(chan piece, 2048)
	go func() {
		defer close(pieces)
		for buffer := make([]byte, 128<<10); ; {
			n, err := from.Read(buffer)
			if err != nil {
				pieces <- piece{due: time.Now().Add(l.current().RoundTrip / 2)}
				return
			}
			for rest := bytes.Clone(buffer[:n]); len(rest) > 0; {
				way, size := direction{}, len(rest)
				if rate := l.current().BytesPerSecond; rate > 0 {
					// Connections take turns of 5 ms, as their packets would.
					way, size = findWay(), min(size, rate/200+1)
					time.Sleep(l.backlog(way) - readAhead)
				}
				pieces <- piece{l.send(way, size), rest[:size]}
				rest = rest[size:]
			}
		}
	}()
	for next := range pieces {
		time.Sleep(time.Until(next.due))
		// After an error, the opposite direction ends the connection.
		n, _ := to.Write(next.bytes)
		l.delivered.Add(int64(n))
	}
	to.Close()
}

// callerOf returns the member that has opened a connection, or -1. All members have one address, so
// only the owner of the socket tells them apart.
func (l *Links) callerOf(accepted net.Conn) int {
	port := func(address net.Addr) string { return fmt.Sprintf(":%04X", address.(*net.TCPAddr).Port) }
	from, to := port(accepted.RemoteAddr()), port(accepted.LocalAddr())
	table, _ := os.ReadFile("/proc/net/tcp")
	socket := ""
	for line := range strings.Lines(string(table)) {
		if row := strings.Fields(line); strings.HasSuffix(row[1], from) && strings.HasSuffix(row[2], to) {
			socket = "socket:[" + row[9] + "]"
		}
	}
	l.mutex.Lock()
	pids := l.pids
	l.mutex.Unlock()
	for member, pid := range pids {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid()))
		for _, file := range files {
			if name, err := os.Readlink(file); err == nil && name == socket {
				return member
			}
		}
	}
	return -1
}
