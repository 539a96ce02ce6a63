// SPDX-License-Identifier: Apache-2.0

package launcher

import "syscall"

// Reserve takes a name until this process ends. It returns false if any process, this one included,
// has the name already. Tests that run at the same time share ports and subnets in this way.
func Reserve(name string) bool {
	// The kernel frees the name of an abstract socket when its process ends, even by kill -9.
	socket, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	if syscall.Bind(socket, &syscall.SockaddrUnix{Name: "@datum-test-" + name}) != nil {
		syscall.Close(socket)
		return false
	}
	return true
}
