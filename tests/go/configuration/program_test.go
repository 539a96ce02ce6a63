// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/must"
)

// A program runs beside the test, which reads its output.
type program struct {
	testing.TB
	command *exec.Cmd
	path    string
	// The length of the output that await has passed.
	passed int
}

func start(t testing.TB, command *exec.Cmd) *program {
	file, err := os.Create(filepath.Join(t.TempDir(), "output"))
	must.Succeed(t, err)
	defer file.Close()
	command.Stdout, command.Stderr = file, file
	must.Succeed(t, command.Start())
	p := &program{TB: t, command: command, path: file.Name()}
	t.Cleanup(p.kill)
	return p
}

func (p *program) kill() {
	p.command.Process.Kill()
	p.command.Wait()
}

func (p *program) output() string {
	content, err := os.ReadFile(p.path)
	must.Succeed(p, err)
	return string(content)
}

// await waits for the text, behind the last one that it has waited for.
func (p *program) await(text string) {
	p.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		output := p.output()
		if at := strings.Index(output[p.passed:], text); at >= 0 {
			p.passed += at + len(text)
			return
		}
		if time.Now().After(end) {
			p.Fatalf("%v has not printed %q:\n%s", p.command.Args, text, output)
		}
	}
}

// commandWithSignals is like command, also if the test itself runs under nohup. Some supervisors
// pass on an ignored SIGCHLD.
func (r *rig) commandWithSignals(arguments ...string) *exec.Cmd {
	return exec.Command("env", append([]string{"--default-signal", "--ignore-signal=CHLD"}, r.command(arguments...).Args...)...)
}

// closedPipe returns an output whose reader has ended.
func closedPipe(t testing.TB) *os.File {
	reader, writer, err := os.Pipe()
	must.Succeed(t, err)
	must.Succeed(t, reader.Close())
	t.Cleanup(func() { writer.Close() })
	return writer
}

func TestDatumctlWatchLeavesAFrozenMember(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, "--grpc-keepalive-min-time=100ms")
	watches := []*program{start(t, r.command("watch", "k", "--rev=2")),
		start(t, r.command("watch", "k", "--rev=2", "--keepalive-time=1s"))}
	r.ctl("put", "k", "first")
	for _, watch := range watches {
		watch.await("first")
	}
	// gRPC's own limit would end the pings of the second one within this time.
	time.Sleep(4 * time.Second)
	must.Succeed(t, r.Member(0).Pause())
	defer r.Member(0).Resume()
	r.faulty = true
	r.write("k", "second")
	for _, watch := range watches {
		watch.await("second")
	}
}
