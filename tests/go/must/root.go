// SPDX-License-Identifier: Apache-2.0

package must

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// IsRoot says whether this process may mount disks and make networks. Root of a user namespace or
// of an unprivileged container may not. tests/lint/run_go_tests.py makes the same decision.
func IsRoot() bool {
	const netAdmin, sysAdmin = 1 << 12, 1 << 21
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(status), "CapEff:")
	var capabilities uint64
	_, _ = fmt.Sscanf(rest, "%x", &capabilities)
	// A kernel without user namespaces lacks the file.
	users, err := os.ReadFile("/proc/self/uid_map")
	hasAllUsers := err != nil || strings.Contains(string(users), "4294967295")
	return os.Geteuid() == 0 && hasAllUsers && capabilities&netAdmin != 0 && capabilities&sysAdmin != 0
}

// BeRoot skips the test unless IsRoot. run_go_tests.py knows this message, and accepts no other skip.
func BeRoot(t testing.TB, because string) {
	t.Helper()
	Succeed(t, OutsideTheDefaultTier("needs root"))
	skipUnlessRoot(t, because)
}

func skipUnlessRoot(t testing.TB, because string) {
	t.Helper()
	if !IsRoot() {
		t.Skipf("%s is left out: it needs root, because %s", t.Name(), because)
	}
}

// BeAbleToTrace is BeRoot on a system whose ptrace_scope is higher than the test can work with.
func BeAbleToTrace(t testing.TB, scopeMax int) {
	t.Helper()
	text, _ := os.ReadFile("/proc/sys/kernel/yama/ptrace_scope")
	scope := 0
	if _, _ = fmt.Sscan(string(text), &scope); scope > scopeMax {
		skipUnlessRoot(t, "kernel.yama.ptrace_scope forbids its strace")
	}
}
