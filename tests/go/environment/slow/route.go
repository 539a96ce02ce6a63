// SPDX-License-Identifier: Apache-2.0

package slow

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Route creates two TUN devices with these names, and carries IP packets between them. So TCP itself
// meets the round trip and the losses. netem does the same, but some kernels lack it. Needs root.
func (l *Links) Route(one, other string) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	first := len(l.opened)
	var ends []*os.File
	for _, name := range []string{one, other} {
		device, err := openTUN(name)
		if err != nil {
			return fmt.Errorf("creating the TUN device %s: %w", name, err)
		}
		ends, l.opened = append(ends, device), append(l.opened, device)
	}
	go l.carry(ends[1], ends[0], direction{first, first + 1})
	go l.carry(ends[0], ends[1], direction{first + 1, first})
	return nil
}

func openTUN(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	device, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.IoctlIfreq(device, unix.TUNSETIFF, request); err != nil {
		unix.Close(device)
		return nil, err
	}
	return os.NewFile(uintptr(device), name), nil
}

func (l *Links) carry(to, from *os.File, way direction) {
	packets := make(chan piece, 1<<15)
	defer close(packets)
	go func() {
		for next := range packets {
			time.Sleep(time.Until(next.due))
			if _, err := to.Write(next.bytes); err == nil {
				l.delivered.Add(int64(payloadOf(next.bytes)))
			}
		}
	}()
	for buffer := make([]byte, 64<<10); ; {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		// As in a router, the queue holds one round trip.
		link := l.current()
		if rand.Float64() >= link.Loss && l.backlog(way) <= max(link.RoundTrip, readAhead) {
			packets <- piece{l.send(way, n), bytes.Clone(buffer[:n])}
		}
	}
}

// payloadOf leaves out the headers of IPv4 and TCP, so that a route counts what a relay counts.
func payloadOf(packet []byte) int {
	if packet[0]>>4 != 4 || packet[9] != unix.IPPROTO_TCP {
		return 0
	}
	segment := packet[4*(packet[0]&15) : binary.BigEndian.Uint16(packet[2:])]
	return len(segment) - 4*int(segment[12]>>4)
}
