// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/must"
)

// Datumctl runs datumctl. The zero value runs the build of the working tree, without a cluster.
//
// Endpoints and generous timeouts are only defaults. A test that names one of these flags, or its
// variable in Environment, gets its own value.
type Datumctl struct {
	Binary      string // "" means DatumctlBinary()
	Endpoints   []string
	Flags       []string
	Directory   string
	Environment []string // additional variables, as "NAME=value"
	Input       string
}

// DatumctlBinary returns the path of the working tree's datumctl.
func DatumctlBinary() string { return os.Getenv("DATUMCTL") }

// ServerBinary returns the path of the working tree's server.
func ServerBinary() string { return os.Getenv(ServerVariable) }

// Datumctl returns a runner that knows all members.
func (c *Cluster) Datumctl(flags ...string) Datumctl {
	return Datumctl{Endpoints: c.Endpoints(), Flags: flags}
}

// Datumctl returns a runner that knows only this member.
func (m *Member) Datumctl(flags ...string) Datumctl {
	return Datumctl{Endpoints: []string{m.Endpoint()}, Flags: flags}
}

// Command prepares a run, for a test that needs its pipes or its process.
func (d Datumctl) Command(arguments ...string) *exec.Cmd {
	line := slices.Concat(d.Flags, arguments)
	given := strings.Join(slices.Concat(line, d.Environment), "\n")
	for _, flag := range [][2]string{{"endpoints", strings.Join(d.Endpoints, ",")},
		{"dial-timeout", "30s"}, {"command-timeout", "60s"}} {
		variable := "ETCDCTL_" + strings.ToUpper(strings.ReplaceAll(flag[0], "-", "_"))
		if flag[1] != "" && !strings.Contains(given, "--"+flag[0]) && !strings.Contains(given, variable) {
			line = slices.Insert(line, 0, "--"+flag[0]+"="+flag[1])
		}
	}
	command := exec.Command(cmp.Or(d.Binary, DatumctlBinary()), line...)
	command.Dir = d.Directory
	command.Env = append(environmentWithoutEtcd(), d.Environment...)
	if d.Input != "" {
		command.Stdin = strings.NewReader(d.Input)
	}
	return command
}

// finish starts the command and waits for it. A command that hangs is killed.
func finish(command *exec.Cmd) error {
	if err := command.Start(); err != nil {
		return err
	}
	defer time.AfterFunc(Stretch(must.Patience), func() { _ = command.Process.Kill() }).Stop()
	return command.Wait()
}

// Run returns the standard output and the standard error as one text. An error quotes that text.
func (d Datumctl) Run(arguments ...string) (string, error) {
	var output bytes.Buffer
	command := d.Command(arguments...)
	command.Stdout, command.Stderr = &output, &output
	if err := finish(command); err != nil {
		return output.String(), fmt.Errorf("datumctl %.200q: %w: %.2000s", arguments, err, &output)
	}
	return output.String(), nil
}

// Output returns the standard output of a run that must succeed.
func (d Datumctl) Output(t testing.TB, arguments ...string) string {
	t.Helper()
	var output, problems bytes.Buffer
	command := d.Command(arguments...)
	command.Stdout, command.Stderr = &output, &problems
	if err := finish(command); err != nil {
		t.Fatalf("datumctl %.200q: %v: %.2000s", arguments, err, &problems)
	}
	return output.String()
}

// Exits returns both outputs of a run that must end with this code.
func (d Datumctl) Exits(t testing.TB, code int, arguments ...string) string {
	t.Helper()
	output, err := d.Run(arguments...)
	var exit *exec.ExitError
	if (err != nil || code != 0) && (!errors.As(err, &exit) || exit.ExitCode() != code) {
		t.Fatalf("datumctl %.200q: want code %d, got: %v\n%.2000s", arguments, code, errors.Unwrap(err), output)
	}
	return output
}

// Refuses checks that a run fails, and prints the text.
func (d Datumctl) Refuses(t testing.TB, text string, arguments ...string) {
	t.Helper()
	if output, err := d.Run(arguments...); err == nil || !strings.Contains(output, text) {
		t.Fatalf("datumctl %.200q: want a failure with %q, got: %v\n%.2000s", arguments, text, errors.Unwrap(err), output)
	}
}
