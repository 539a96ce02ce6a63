// SPDX-License-Identifier: Apache-2.0

package launcher

// UseBinary chooses the server for this member's next processes. The path must be absolute.
func (m *Member) UseBinary(path string) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.binary = path
}

// Binary returns the server that Launch runs.
func (m *Member) Binary() string {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.binary
}

// ExitCode returns the exit code of the last process that has ended. It is -1 if there is none, or
// if a signal ended it.
func (m *Member) ExitCode() int {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.outcome.ExitCode()
}

// Crashes returns an error for each process of this member that has ended in another way than Stop
// or Kill9 asked for.
func (m *Member) Crashes() error {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.crashes
}
