// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"net"
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"datum.dev/tests/launcher"
)

// ListenAt opens a free port on the loopback of a rig's place. No partition cuts it off.
func ListenAt(place launcher.Place) (net.Listener, error) {
	const address = "127.0.0.1:0"
	if len(place.Prefix) == 0 {
		return net.Listen("tcp", address)
	}
	namespace, err := os.Open("/run/netns/" + place.Prefix[len(place.Prefix)-1])
	if err != nil {
		return nil, err
	}
	defer namespace.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer own.Close()
	if err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", address)
	if err := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); err != nil {
		panic(err) // other goroutines would run in that namespace
	}
	return listener, err
}
