// SPDX-License-Identifier: Apache-2.0

package rig

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// A Program runs beside the test, which reads its output.
type Program struct {
	testing.TB
	Command *exec.Cmd
	path    string
	// The length of the output that await has passed.
	Passed int
}

func Start(t testing.TB, command *exec.Cmd) *Program {
	file, err := os.Create(filepath.Join(t.TempDir(), "output"))
	must.Succeed(t, err)
	defer file.Close()
	command.Stdout, command.Stderr = file, file
	must.Succeed(t, command.Start())
	p := &Program{TB: t, Command: command, path: file.Name()}
	t.Cleanup(p.Kill)
	return p
}

func (p *Program) Kill() {
	p.Command.Process.Kill()
	p.Command.Wait()
}

func (p *Program) Printed() string {
	content, err := os.ReadFile(p.path)
	must.Succeed(p, err)
	return string(content)
}

// Await waits for the text, behind the last one that it has waited for.
func (p *Program) Await(text string) {
	p.Helper()
	for end := time.Now().Add(Patience); ; time.Sleep(20 * time.Millisecond) {
		output := p.Printed()
		if at := strings.Index(output[p.Passed:], text); at >= 0 {
			p.Passed += at + len(text)
			return
		}
		if time.Now().After(end) {
			p.Fatalf("%v has not printed %q:\n%s", p.Command.Args, text, output)
		}
	}
}

// CommandWithSignals is like command, also if the test itself runs under nohup. Some supervisors
// pass on an ignored SIGCHLD.
func (r *Rig) CommandWithSignals(arguments ...string) *exec.Cmd {
	return exec.Command("env", append([]string{"--default-signal", "--ignore-signal=CHLD"}, r.Command(arguments...).Args...)...)
}

// ClosedPipe returns an output whose reader has ended.
func ClosedPipe(t testing.TB) *os.File {
	reader, writer, err := os.Pipe()
	must.Succeed(t, err)
	must.Succeed(t, reader.Close())
	t.Cleanup(func() { writer.Close() })
	return writer
}

func Shell(t testing.TB, directory, script string, environment ...string) string {
	t.Helper()
	command := exec.Command("bash", "-ec", script)
	command.Dir, command.Env = directory, append(os.Environ(), environment...)
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v:\n%s", script, err, output)
	}
	return string(output)
}

func Run(t testing.TB, directory, line string, environment []string) *Program {
	command := exec.Command("bash", "-c", "exec "+line)
	// These JVMs live for seconds, so the optimizing compiler would only cost CPU time.
	command.Env = append(append(os.Environ(), "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1"), environment...)
	command.Dir = directory
	return Start(t, command)
}

// SignalAll also waits for the effect of a SIGSTOP.
func SignalAll(programs []*Program, signal syscall.Signal) {
	for _, program := range programs {
		must.Succeed(program, program.Command.Process.Signal(signal))
		if signal == syscall.SIGSTOP {
			must.Succeed(program, launcher.AwaitPause(program.Command.Process.Pid))
		}
	}
}

func AwaitAll(programs []*Program, text string) {
	for _, program := range programs {
		program.Helper()
		program.Await(text)
	}
}

func (p *Program) Ends(code int, text string) {
	p.Helper()
	p.Await(text)
	if _ = p.Command.Wait(); p.Command.ProcessState.ExitCode() != code {
		p.Fatalf("%v, want code %d:\n%s", p.Command.ProcessState, code, p.Printed())
	}
}
