// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// CPUTime returns the CPU time that the running process has used.
func (m *Member) CPUTime() (time.Duration, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", m.Pid()))
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+2:]))
	ticks := 0
	for _, field := range fields[11:13] { // user and system
		number, err := strconv.Atoi(field)
		if err != nil {
			return 0, err
		}
		ticks += number
	}
	return time.Duration(ticks) * 10 * time.Millisecond, nil // the clock tick of Linux
}

// Memory returns a field of the running process's status in bytes, such as "RssAnon" or "VmHWM".
func (m *Member) Memory(field string) (int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", m.Pid()))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), field+":")
	var kibibytes int64
	_, err = fmt.Sscan(rest, &kibibytes)
	return kibibytes << 10, err
}

// WaitIdle waits until the process has used almost no CPU time for a second: it has then written
// its buffers to the disk, and nothing else runs in the background.
func (m *Member) WaitIdle(timeout time.Duration) error {
	const period = time.Second
	last, err := m.CPUTime()
	for end := time.Now().Add(timeout); err == nil && time.Now().Before(end); {
		time.Sleep(period)
		before := last
		if last, err = m.CPUTime(); err == nil && last-before < period/20 {
			return nil
		}
	}
	if err == nil {
		err = fmt.Errorf("%s was still busy after %v", m.Name, timeout)
	}
	return err
}
