// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"datum.dev/tests/environment/slow"
)

const readyLine = "ready to serve client requests"

// Member is a server process and its data directory. After Kill9 or Stop, Restart runs a new
// process on the same directory and ports.
type Member struct {
	Name      string
	ClientURL string
	PeerURL   string
	Place     Place
	// This member's own files. nil if the cluster does not use TLS.
	Certificates *Certificates
	// host:port for the HTTP of Nacos's clients. Empty without ServeNacos.
	NacosAddress string
	// nil without Options.SlowDisks.
	Disk *slow.Disk

	binary string
	flags  []string
	home   string
	// Differs from PeerURL if a relay listens there.
	listenPeerURL string
	// nil for a Program.
	cluster *Cluster

	mutex   sync.Mutex
	process *os.Process
	ended   chan struct{} // closed when the process has ended
	outcome *os.ProcessState
	// The position in the log at which the current process began. Older lines do not count.
	logStart int64
	// The signal of Stop or Kill9, once the current process has got it.
	ending  syscall.Signal
	crashes error
}

// Program returns a member with exactly these flags and variables ("NAME=value"). Its log and its
// working directory are in `home`. Such a member has no URLs, because they are not known here.
func Program(name, binary, home string, flags, environment []string) *Member {
	return &Member{Name: name, Place: Place{Directory: home, Environment: environment},
		binary: binary, home: home, flags: flags}
}

// DataDir is the member's --data-dir. It is not deleted when the process ends.
func (m *Member) DataDir() string { return filepath.Join(m.Place.Directory, m.Name+".datum") }

// LogPath is the file with stdout and stderr of all processes of this member.
func (m *Member) LogPath() string { return filepath.Join(m.home, m.Name+".log") }

// Log returns the content of LogPath. A thread of its own writes the server's log, so a line may
// come after the answer to its request. Wait for it.
func (m *Member) Log() string {
	text, err := os.ReadFile(m.LogPath())
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// LogTail returns the last lines of Log.
func (m *Member) LogTail(lines int) string {
	all := strings.Split(strings.TrimRight(m.Log(), "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// Endpoint returns host:port for clients.
func (m *Member) Endpoint() string {
	_, endpoint, _ := strings.Cut(m.ClientURL, "://")
	return endpoint
}

// Pid returns the id of the running process, or 0 if there is none.
func (m *Member) Pid() int {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.process == nil {
		return 0
	}
	return m.process.Pid
}

// LogOfThisProcess returns what the current or last process has written.
func (m *Member) LogOfThisProcess() string {
	m.mutex.Lock()
	start := m.logStart
	m.mutex.Unlock()
	return string(m.logFrom(start))
}

// WaitEnd waits until the process has ended without a signal from here.
func (m *Member) WaitEnd(timeout time.Duration) error {
	m.mutex.Lock()
	ended := m.ended
	m.mutex.Unlock()
	if ended == nil {
		return fmt.Errorf("%s was never launched", m.Name)
	}
	select {
	case <-ended:
		return nil
	case <-time.After(timeout):
		return fmt.Errorf("%s still runs after %v", m.Name, timeout)
	}
}

// Wipe deletes the data directory of a member that does not run.
func (m *Member) Wipe() error {
	if m.Running() {
		return fmt.Errorf("%s runs", m.Name)
	}
	return os.RemoveAll(m.DataDir())
}

// Running returns true if the process exists, even if it is paused.
func (m *Member) Running() bool { return m.Pid() != 0 }

// Launch starts the process and returns at once. WaitReady waits until it serves.
func (m *Member) Launch(extraFlags ...string) error {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.process != nil {
		return fmt.Errorf("%s already runs as pid %d", m.Name, m.process.Pid)
	}
	log, err := os.OpenFile(m.LogPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	m.logStart, err = log.Seek(0, 2)
	if err != nil {
		return err
	}
	line := append(append([]string{}, m.Place.Prefix...), m.binary)
	line = append(append(line, m.flags...), extraFlags...)
	command := exec.Command(line[0], line[1:]...)
	command.Stdout = log
	command.Stderr = log
	command.Dir = m.home
	// The tests search the log for its texts. The format json would take them apart.
	command.Env = append(environmentWithoutEtcd(), "ETCD_LOG_FORMAT=console")
	command.Env = append(command.Env, m.Place.Environment...)
	// The kernel kills the server when this process ends for any reason.
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	start := startOnLastingThread
	if m.Disk != nil {
		start = m.Disk.Start
	}
	if err := start(command); err != nil {
		return err
	}
	m.process, m.ending = command.Process, 0
	m.ended = make(chan struct{})
	ended := m.ended
	go func() {
		_ = command.Wait()
		m.mutex.Lock()
		m.process = nil
		m.outcome = command.ProcessState
		if stopped := m.ending == syscall.SIGTERM && m.outcome.Success(); !stopped && !endedBy(m.outcome, m.ending) {
			m.crashes = errors.Join(m.crashes, fmt.Errorf("%s has ended by itself: %v", m.Name, m.outcome))
		}
		m.mutex.Unlock()
		close(ended)
	}()
	return nil
}

// WaitReady waits until the server logs that it serves.
func (m *Member) WaitReady(timeout time.Duration) error {
	return m.waitForLine(readyLine, "ready", timeout)
}

func (m *Member) waitForLine(line, state string, timeout time.Duration) error {
	m.mutex.Lock()
	ended, start := m.ended, m.logStart
	m.mutex.Unlock()
	if ended == nil {
		return fmt.Errorf("%s was never launched", m.Name)
	}
	deadline := time.After(timeout)
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	for {
		if bytes.Contains(m.logFrom(start), []byte(line)) {
			return nil
		}
		select {
		case <-ended:
			return fmt.Errorf("%s ended before it was %s:\n%s", m.Name, state, m.logFrom(start))
		case <-deadline:
			return fmt.Errorf("%s was not %s after %v:\n%s", m.Name, state, timeout, m.logFrom(start))
		case <-poll.C:
		}
	}
}

// Kill9 kills the process (SIGKILL), and waits until it has ended.
func (m *Member) Kill9() error { return m.end(syscall.SIGKILL, Stretch(10*time.Second)) }

// Stop ends the process (SIGTERM), and waits for it. An exit code other than 0 is an error.
func (m *Member) Stop() error {
	if err := m.end(syscall.SIGTERM, Stretch(30*time.Second)); err != nil {
		return err
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.outcome != nil && !m.outcome.Success() && !endedBy(m.outcome, syscall.SIGTERM) {
		return fmt.Errorf("%s ended with %v", m.Name, m.outcome)
	}
	return nil
}

// After a clean shutdown, etcd sends the signal to itself again.
func endedBy(outcome *os.ProcessState, signal syscall.Signal) bool {
	status, ok := outcome.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == signal
}

// Pause stops the process with SIGSTOP. Resume continues it. The threads stop only when they next
// run, and on a busy machine they could still answer a request before that. So Pause waits for them.
func (m *Member) Pause() error {
	if err := m.signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return AwaitPause(m.Pid())
}

// AwaitPause waits until all threads of a process have stopped after a SIGSTOP.
func AwaitPause(pid int) error {
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		if allThreadsStopped(pid) {
			return nil
		}
		time.Sleep(time.Millisecond)
	}
	return fmt.Errorf("process %d did not pause", pid)
}

func allThreadsStopped(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	for _, thread := range threads {
		// A thread that waits for the disk stops before it runs again. One that has ended has no file.
		status, _ := os.ReadFile(thread)
		if bytes.Contains(status, []byte("R (running)")) ||
			bytes.Contains(status, []byte("S (sleeping)")) {
			return false
		}
	}
	return true
}

// Resume continues a paused process.
func (m *Member) Resume() error { return m.signal(syscall.SIGCONT) }

// Restart runs a new process on the same directory and ports, and waits until it serves. It first
// kills the old process if that still runs.
func (m *Member) Restart(extraFlags ...string) error {
	if m.Running() {
		if err := m.Kill9(); err != nil {
			return err
		}
	}
	if err := m.Launch(extraFlags...); err != nil {
		return err
	}
	return m.WaitReady(Stretch(60 * time.Second))
}

func (m *Member) signal(signal syscall.Signal) error {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.process == nil {
		return fmt.Errorf("%s does not run", m.Name)
	}
	if m.cluster != nil {
		m.cluster.disturbed.Store(true)
	}
	return m.process.Signal(signal)
}

// Disturbed is that of the member's cluster.
func (m *Member) Disturbed() bool { return m.cluster != nil && m.cluster.Disturbed() }

func (m *Member) end(signal syscall.Signal, timeout time.Duration) error {
	m.mutex.Lock()
	ended := m.ended
	m.ending = signal
	m.mutex.Unlock()
	if err := m.signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	select {
	case <-ended:
		return nil
	case <-time.After(timeout):
		return fmt.Errorf("%s is still there %v after signal %v", m.Name, timeout, signal)
	}
}

func (m *Member) logFrom(start int64) []byte {
	text, err := os.ReadFile(m.LogPath())
	if err != nil || int64(len(text)) < start {
		return nil
	}
	return text[start:]
}

// The servers read flags from ETCD_* variables. Those of the developer's shell must not apply.
func environmentWithoutEtcd() []string {
	var kept []string
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "ETCD_") && !strings.HasPrefix(variable, "ETCDCTL_") {
			kept = append(kept, variable)
		}
	}
	return kept
}

type startRequest struct {
	command *exec.Cmd
	result  chan error
}

var startRequests = sync.OnceValue(func() chan startRequest {
	requests := make(chan startRequest)
	go func() {
		// Pdeathsig is sent when the thread ends that started the process. So a thread that never
		// ends starts all processes.
		runtime.LockOSThread()
		for request := range requests {
			request.result <- request.command.Start()
		}
	}()
	return requests
})

func startOnLastingThread(command *exec.Cmd) error {
	result := make(chan error)
	startRequests() <- startRequest{command, result}
	return <-result
}
