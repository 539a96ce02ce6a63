// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// scripted returns a member whose processes first run the argument of Restart in a shell.
func scripted(t *testing.T) (*launcher.Member, []*launcher.Member) {
	member := launcher.Program("n1", "/bin/sh", t.TempDir(), []string{"-c",
		`trap 'exit 0' TERM; eval "$0"; echo ready to serve client requests; while sleep 0.1; do :; done`}, nil)
	t.Cleanup(func() { _ = member.Kill9() })
	return member, []*launcher.Member{member}
}

func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("want an error with %q, got: %v", text, err)
	}
}

func TestAReportOfAnEarlierProcessIsFound(t *testing.T) {
	for _, report := range []string{
		"==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x602\n    #0 0x55 in Read",
		"WARNING: ThreadSanitizer: data race (pid=7)\n\n  Previous write of size 8",
		"store/a.cc:3:5: runtime error: signed integer overflow\n    #0 0x55 in Add",
		"==7==LeakSanitizer has encountered a fatal error.",
	} {
		member, all := scripted(t)
		must.Succeed(t, errors.Join(member.Restart(":"), member.Restart(":"), stopAll(all), checkProcesses(all)))
		must.Succeed(t, errors.Join(member.Restart("echo '"+report+"' >&2"), member.Kill9(), member.Wipe(),
			member.Restart(":"), stopAll(all)))
		expectError(t, checkProcesses(all), report)
	}
}

func TestOptionsReachAMemberAndItsLeaksAreFound(t *testing.T) {
	t.Setenv("ASAN_OPTIONS", "detect_leaks=1")
	member, all := scripted(t)
	must.Succeed(t, member.Restart(`trap 'echo "ERROR: LeakSanitizer: $ASAN_OPTIONS"; exit 23' TERM`))
	expectError(t, stopAll(all), "exit status 23")
	expectError(t, checkProcesses(all), "LeakSanitizer: detect_leaks=1")
	t.Setenv("ASAN_OPTIONS", "log_path=elsewhere")
	expectError(t, Run(optionsFor(t)), "remove log_path")
}

func TestARestartDoesNotHideAnExit(t *testing.T) {
	for _, end := range []string{"exit 0", "kill -9 $$"} {
		member, all := scripted(t)
		must.Succeed(t, errors.Join(member.Launch(end), member.WaitEnd(patience()), member.Restart(":")))
		expectError(t, checkProcesses(all), "n1 has ended by itself")
	}
}

func TestACrashEndsTheRunWithAllReports(t *testing.T) {
	options := optionsFor(t)
	// The first argument is the name. The member that the first fault kills does not come back.
	script := `#!/bin/sh
mkdir "./$1" || exit 66
echo "WARNING: ThreadSanitizer: data race of $1"
exec "$DATUM_SERVER" "$@"`
	options.Server, options.Local = filepath.Join(t.TempDir(), "server"), true
	options.Print = func(string, ...any) {}
	must.Succeed(t, os.WriteFile(options.Server, []byte(script), 0o700))
	err := Run(options)
	for _, text := range []string{"by itself: exit status 66", "of --name=n1", "of --name=n2", "of --name=n3"} {
		expectError(t, err, text)
	}
}
