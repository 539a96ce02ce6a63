// SPDX-License-Identifier: Apache-2.0

package slow

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Disk delays fsync and fdatasync of the processes that it starts. A seccomp filter reports these
// calls, because LD_PRELOAD does not reach a Go program. It needs Linux 5.5, and no root.
type Disk struct {
	delay   atomic.Int64
	paused  atomic.Bool
	waiting atomic.Int64

	listener *os.File
	jobs     chan func() // for the thread with the filter
}

// The structs seccomp_notif and seccomp_notif_resp of linux/seccomp.h.
type (
	notification struct {
		id uint64
		_  [72]byte
	}
	response struct {
		id    uint64
		_     [12]byte
		flags uint32
	}
)

// NewDisk returns a disk without a delay.
func NewDisk() (*Disk, error) {
	d := &Disk{jobs: make(chan func())}
	go func() {
		// Only this thread and its children get the filter. The thread ends with the goroutine.
		runtime.LockOSThread()
		for job := range d.jobs {
			job()
		}
	}()
	if err := d.onThread(d.installFilter); err != nil {
		close(d.jobs)
		return nil, fmt.Errorf("a slow disk needs seccomp's notifications: %w", err)
	}
	go d.listen()
	return d, nil
}

// Start is command.Start for a process on this disk.
func (d *Disk) Start(command *exec.Cmd) error { return d.onThread(command.Start) }

// Delay adds this time to each sync that begins from now on.
func (d *Disk) Delay(delay time.Duration) { d.delay.Store(int64(delay)) }

// Pause lets no sync end until Resume.
func (d *Disk) Pause() { d.paused.Store(true) }

// Resume ends a Pause.
func (d *Disk) Resume() { d.paused.Store(false) }

// Busy says whether the disk holds a sync back.
func (d *Disk) Busy() bool { return d.waiting.Load() > 0 }

// Close frees the disk. Its processes must have ended.
func (d *Disk) Close() {
	d.Resume()
	if d.listener.Close() == nil {
		close(d.jobs)
	}
}

func (d *Disk) onThread(job func() error) error {
	result := make(chan error)
	d.jobs <- func() { result <- job() }
	return <-result
}

func (d *Disk) installFilter() error {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	steps := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // the call's number
	for _, call := range []uint32{unix.SYS_FSYNC, unix.SYS_FDATASYNC} {
		steps = append(steps, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: call, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	steps = append(steps, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	program := unix.SockFprog{Len: uint16(len(steps)), Filter: &steps[0]}
	var err error
	// Linux has the first flag since 5.19. Without it, a signal begins the delay again.
	for _, flag := range []uintptr{unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, 0} {
		listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER,
			unix.SECCOMP_FILTER_FLAG_NEW_LISTENER|flag, uintptr(unsafe.Pointer(&program)))
		if err = errno; errno == 0 {
			err = unix.SetNonblock(int(listener), true)
			d.listener = os.NewFile(listener, "seccomp")
			break
		}
	}
	return err
}

func (d *Disk) listen() {
	raw, _ := d.listener.SyscallConn()
	// Read calls the function whenever the file is readable, until Close.
	_ = raw.Read(func(file uintptr) bool {
		for isReadable(file) { // the ioctl ignores O_NONBLOCK
			var call notification
			if ioctl(file, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)) {
				go d.hold(call.id)
			}
		}
		return false
	})
}

func (d *Disk) hold(id uint64) {
	d.waiting.Add(1)
	time.Sleep(time.Duration(d.delay.Load()))
	for d.paused.Load() {
		time.Sleep(20 * time.Millisecond)
	}
	d.waiting.Add(-1)
	// These calls fail only if the process has ended.
	raw, _ := d.listener.SyscallConn()
	_ = raw.Control(func(file uintptr) {
		ioctl(file, unix.SECCOMP_IOCTL_NOTIF_SEND,
			unsafe.Pointer(&response{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}))
	})
}

func isReadable(file uintptr) bool {
	for {
		asked := []unix.PollFd{{Fd: int32(file), Events: unix.POLLIN}}
		// The listener may also report a signal as POLLERR.
		if _, err := unix.Poll(asked, 0); err != unix.EINTR && asked[0].Revents&unix.POLLERR == 0 {
			return asked[0].Revents&unix.POLLIN != 0
		}
	}
}

func ioctl(file, request uintptr, argument unsafe.Pointer) bool {
	for {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, file, request, uintptr(argument)); errno != unix.EINTR {
			return errno == 0
		}
	}
}
