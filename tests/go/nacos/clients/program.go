// SPDX-License-Identifier: Apache-2.0

// Package clients runs one scenario with each of Nacos's own clients, as their registries
// have them. tests/compat/nacos has a small program around each client.
//
// A program reads commands, one on each line: words in hex, with tabs between them. It answers each
// with "ok" or "error", a tab, and a text in hex. Its listeners write such lines with "heard" and
// "instances". All other output is its log.
package clients

import (
	"bufio"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/nacos"
)

// prepare builds the program in a folder of tests/compat/nacos, and returns its command.
func prepare(t *testing.T, folder, version string) []string {
	script := os.Getenv("DATUM_PREPARE_NACOS_CLIENT")
	if script == "" {
		t.Fatal("DATUM_PREPARE_NACOS_CLIENT is not set: it must name tests/compat/nacos/prepare.sh")
	}
	command := exec.Command(script, folder, t.TempDir(), version)
	command.Stderr = os.Stderr
	output, err := command.Output()
	must.Succeed(t, err)
	return strings.Split(strings.TrimSpace(string(output)), "\n")
}

type program struct {
	process *os.Process
	input   io.Writer
	answers chan [2]string // closed when the program ends

	mutex  sync.Mutex
	latest map[string]string // by the kind of listener
	log    []string
}

// start runs the program until the test ends. `user` may be empty.
func start(t *testing.T, words []string, cluster *launcher.Cluster, user string) *program {
	var servers []string
	for _, member := range cluster.Members {
		servers = append(servers, member.NacosAddress)
	}
	password := ""
	if user != "" {
		password = launcher.Password
	}
	return startOn(t, words, servers, user, password)
}

func startOn(t *testing.T, words, servers []string, user, password string) *program {
	// Node's clients on one machine send all calls through the first one that takes this port.
	ports, err := launcher.FreePorts(1)
	must.Succeed(t, err)
	command := exec.Command(words[0], words[1:]...)
	command.Dir = t.TempDir()
	command.Env = append(os.Environ(), "NACOS_SERVERS="+strings.Join(servers, ","),
		"NACOS_USER="+user, "NACOS_PASSWORD="+password, "no_proxy=*",
		fmt.Sprint("NODE_CLUSTER_CLIENT_PORT=", ports[0]))
	input, err := command.StdinPipe()
	must.Succeed(t, err)
	output, err := command.StdoutPipe()
	must.Succeed(t, err)
	errorOutput, err := command.StderrPipe()
	must.Succeed(t, err)
	must.Succeed(t, command.Start())
	p := &program{process: command.Process, input: input, answers: make(chan [2]string, 1), latest: map[string]string{}}
	go p.read(errorOutput)
	go func() {
		p.read(output)
		close(p.answers)
	}()
	t.Cleanup(func() {
		_ = command.Process.Kill()
		_ = command.Wait()
		p.mutex.Lock()
		defer p.mutex.Unlock()
		if t.Failed() {
			t.Logf("the end of the client's log:\n%s", strings.Join(p.log[max(0, len(p.log)-40):], "\n"))
		}
	})
	return p
}

func (p *program) read(output io.Reader) {
	lines := bufio.NewScanner(output)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		kind, encoded, _ := strings.Cut(lines.Text(), "\t")
		text, _ := hex.DecodeString(encoded)
		if kind == "ok" || kind == "error" {
			p.answers <- [2]string{kind, string(text)}
			continue
		}
		p.mutex.Lock()
		if kind == "heard" || kind == "instances" {
			p.latest[kind] = string(text)
		} else if kind != "" { // not a line of a stack trace
			p.log = append(p.log, fmt.Sprintf("%.300s", lines.Text()))
		}
		p.mutex.Unlock()
	}
}

var errNoAnswer = errors.New("the program has ended, or hangs")

func (p *program) call(words ...string) (string, error) {
	var encoded []string
	for _, word := range words {
		encoded = append(encoded, hex.EncodeToString([]byte(word)))
	}
	if _, err := fmt.Fprintln(p.input, strings.Join(encoded, "\t")); err != nil {
		return "", errNoAnswer
	}
	select {
	case answer := <-p.answers:
		switch answer[0] {
		case "ok":
			return answer[1], nil
		case "error":
			return "", errors.New(answer[1])
		}
	case <-time.After(2 * nacos.Patience):
	}
	return "", errNoAnswer
}

// await returns how long it took until a listener's latest value was this one. It gives up before
// a long poll ends, because the next poll would make up for a lost change.
func (p *program) await(t *testing.T, kind, want string) time.Duration {
	t.Helper()
	for begin := time.Now(); ; time.Sleep(2 * time.Millisecond) {
		p.mutex.Lock()
		got := p.latest[kind]
		p.mutex.Unlock()
		if got == want {
			return time.Since(begin)
		}
		if time.Since(begin) > 25*time.Second {
			t.Fatalf("%s: the listener has %q, want %q", kind, got, want)
		}
	}
}
