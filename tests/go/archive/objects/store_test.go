// SPDX-License-Identifier: Apache-2.0

// Package objects tests the stores of an archive through //tests/objects:store_shell.
package objects

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/environment/s3"
	"datum.dev/tests/must"
)

const (
	all = uint64(math.MaxUint64)
	// The size of a part of an upload.
	part = 8 << 20
)

var server *s3.Server

func TestMain(m *testing.M) {
	var err error
	if server, err = s3.Start(); err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	m.Run()
}

// A store is a process with an open ObjectStore.
type store struct {
	*testing.T
	url     string
	process *os.Process
	input   io.Writer
	output  *bufio.Reader
	// The file in which bytes pass.
	scratch string
}

// open passes on none of the developer's own settings for AWS.
func open(t *testing.T, url string, environment []string, flags ...string) *store {
	return start(t, url, environment,
		exec.Command(os.Getenv("DATUM_STORE_SHELL"), append([]string{url}, flags...)...))
}

func start(t *testing.T, url string, environment []string, command *exec.Cmd) *store {
	home := t.TempDir()
	// ASan's usual quarantine would count as the memory of an upload.
	command.Env = append([]string{"HOME=" + home, "ASAN_OPTIONS=quarantine_size_mb=1"}, environment...)
	command.Stderr = os.Stderr
	input := must.Return[io.WriteCloser](t)(command.StdinPipe())
	output := must.Return[io.ReadCloser](t)(command.StdoutPipe())
	must.Succeed(t, command.Start())
	t.Cleanup(func() {
		must.Succeed(t, input.Close())
		must.Succeed(t, command.Wait())
	})
	return &store{t, url, command.Process, input, bufio.NewReader(output), filepath.Join(home, "bytes")}
}

func openBehindProxy(t *testing.T) (*store, *s3.Proxy) {
	t.Parallel()
	proxy := server.Proxy(t)
	return open(t, proxy.URL(t.Name()), s3.User.Environment()), proxy
}

func (s *store) call(words ...any) string {
	s.Helper()
	_, err := fmt.Fprintf(s.input, strings.Repeat("\t%v", len(words))[1:]+"\n", words...)
	must.Succeed(s, err)
	return strings.TrimSpace(must.Return[string](s)(s.output.ReadString('\n')))
}

func (s *store) ok(words ...any) []string {
	s.Helper()
	answer := strings.Fields(s.call(words...))
	if answer[0] != "OK" {
		s.Fatalf("%.200s: %v", fmt.Sprintln(words...), answer)
	}
	return answer[1:]
}

func (s *store) fails(code, cause string, words ...any) {
	s.Helper()
	if got := s.call(words...); !strings.HasPrefix(got, code) || !strings.Contains(got, cause) {
		s.Errorf("%v must fail with %s and %q: %s", words, code, cause, got)
	}
}

func (s *store) file(content []byte) string {
	must.Succeed(s, os.WriteFile(s.scratch, content, 0o600))
	return s.scratch
}

// begin leaves the upload open.
func (s *store) begin(name string, content []byte) {
	s.Helper()
	s.ok("begin", name, len(content))
	for piece := range slices.Chunk(content, 3_000_001) {
		s.ok("add", s.file(piece))
	}
}

func (s *store) reads(name string, bytesMax uint64, wanted []byte) {
	s.Helper()
	s.ok("read", name, bytesMax, s.scratch)
	if got := must.Return[[]byte](s)(os.ReadFile(s.scratch)); !bytes.Equal(got, wanted) {
		s.Errorf("%s has %d bytes that differ from the %d wanted", name, len(got), len(wanted))
	}
}

func (s *store) lists(folder, after string, count int, wanted ...string) {
	s.Helper()
	if got := s.ok("list", folder, after, count); !slices.Equal(got, wanted) {
		s.Errorf("%d of %q after %q: got %d %.80s, want %d %.80s", count, folder, after,
			len(got), fmt.Sprint(got), len(wanted), fmt.Sprint(wanted))
	}
}

func random(size int) []byte {
	content := make([]byte, size)
	rand.Read(content)
	return content
}
