// SPDX-License-Identifier: Apache-2.0

package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"datum.dev/tests/environment/s3"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// A manual types the blocks of the section "Drill" into one shell. It changes only their ports,
// and the archive if DATUM_MINIO names that program. DATUM_OBJECT_LOCK=1 locks its bucket.
type manual struct {
	*testing.T
	home  string
	ports *strings.Replacer
	// Those that have not run yet.
	blocks []string
	shell  io.Writer
}

func openManual(t *testing.T) *manual {
	ports := must.Return[[]int](t)(launcher.FreePorts(2))
	m := &manual{T: t, home: t.TempDir(),
		ports: strings.NewReplacer(":2379", fmt.Sprint(":", ports[0]), ":2380", fmt.Sprint(":", ports[1]))}
	page := must.Return[[]byte](t)(os.ReadFile(filepath.Join(checkout(), "docs/operations/standby.md")))
	_, section, _ := strings.Cut(string(page), "\n## Drill\n")
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		m.blocks = append(m.blocks, m.ports.Replace(block[1]))
	}
	if program := os.Getenv("DATUM_MINIO"); program != "" {
		m.useBucket(s3.StartMinIO(t, program, os.Getenv("DATUM_OBJECT_LOCK") == "1"))
	}
	m.startShell()
	return m
}

func (m *manual) useBucket(server *s3.Server) {
	before, after, found := strings.Cut(m.blocks[0], "URL=file://$PWD/archive")
	if !found {
		m.Fatal("the first block of the drill names no archive")
	}
	m.blocks[0] = fmt.Sprintf("export %s no_proxy='*'\n%sURL='%s'%s",
		strings.Join(s3.User.Environment(), " "), before, server.URL("drill"), after)
}

func (m *manual) startShell() {
	bin := m.TempDir()
	must.Succeed(m, os.Symlink(launcher.ServerBinary(), filepath.Join(bin, "datum-server")))
	must.Succeed(m, os.Symlink(launcher.DatumctlBinary(), filepath.Join(bin, "datumctl")))
	shell := exec.Command("bash", "-eo", "pipefail")
	shell.Dir, shell.SysProcAttr = m.home, &syscall.SysProcAttr{Setpgid: true}
	// A busy machine must cause neither an election nor a timeout.
	shell.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "ETCD_ELECTION_TIMEOUT=3000",
		"ETCD_BCRYPT_COST=4", "ETCDCTL_COMMAND_TIMEOUT=60s", "ETCDCTL_DIAL_TIMEOUT=30s")
	m.shell = must.Return[io.WriteCloser](m)(shell.StdinPipe())
	must.Succeed(m, shell.Start())
	m.Cleanup(func() {
		// The group has the servers too. It is gone if a command has failed.
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		_ = shell.Wait()
		if m.Failed() {
			m.Log(run(m.T, "bash", "-c", `cd "$0"; tail -n 25 *.log`, m.home))
		}
	})
	// If the test is killed, the input ends, and the shell takes its servers with it.
	m.enter(`exec >shell.log 2>&1; trap 'echo "the shell ends"; kill -9 -$$' EXIT`)
}

func (m *manual) enter(lines string) {
	must.Return[int](m)(fmt.Fprintln(m.shell, lines))
}

// next runs the next block, which must have this command. It returns all output so far.
func (m *manual) next(command string) (output string) {
	m.Helper()
	if len(m.blocks) == 0 || !strings.Contains(m.blocks[0], command) {
		m.Fatalf("the next block of the drill lacks %q", command)
	}
	done := fmt.Sprintf("%d blocks are left", len(m.blocks)-1)
	m.enter(fmt.Sprintf("{\n%s} </dev/null; echo %s", m.blocks[0], done))
	m.blocks = m.blocks[1:]
	must.Eventually(m, "the block with "+command, func(context.Context) error {
		content, _ := os.ReadFile(filepath.Join(m.home, "shell.log"))
		switch output = string(content); {
		case strings.Contains(output, done):
			return nil
		case strings.Contains(output, "the shell ends"):
			return errors.New("a command has failed")
		}
		return must.ErrNotYet
	})
	return output
}

// site returns the three endpoints of site 1 (A) or 2 (B).
func (m *manual) site(number int) (endpoints []string) {
	for host := 1; host <= 3; host++ {
		endpoints = append(endpoints, m.ports.Replace(fmt.Sprintf("127.0.%d.%d:2379", number, host)))
	}
	return endpoints
}
