// SPDX-License-Identifier: Apache-2.0

package users

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
)

// datumctl runs a command, and returns its output and whether it succeeded.
func datumctl(t *testing.T, cluster *launcher.Cluster, arguments ...string) (string, bool) {
	t.Helper()
	binary := os.Getenv("DATUMCTL")
	if binary == "" {
		t.Fatal("DATUMCTL is not set: it must name datumctl's binary")
	}
	flags := []string{"--endpoints=" + strings.Join(cluster.Endpoints(), ","),
		"--dial-timeout=15s", "--command-timeout=15s"}
	command := exec.Command(binary, append(flags, arguments...)...)
	var output bytes.Buffer
	command.Stdout, command.Stderr = &output, &output
	err := command.Run()
	return strings.TrimSpace(output.String()), err == nil
}

// ctl is datumctl for a command that must succeed. The arguments are the words of the line.
func ctl(t *testing.T, cluster *launcher.Cluster, line string) string {
	t.Helper()
	output, done := datumctl(t, cluster, strings.Fields(line)...)
	if !done {
		t.Fatalf("datumctl %s: %s", line, output)
	}
	return output
}

// login returns the flag with which datumctl logs in.
func login(user string) string { return "--user=" + user + ":" + launcher.Password }
