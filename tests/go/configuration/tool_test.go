// SPDX-License-Identifier: Apache-2.0

// Package configuration tests the everyday jobs on real members: files, history, rollback, and the
// libraries for applications.
package configuration

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// How long a test waits for something that must happen.
// It only ends a test that hangs. Beside other tests, Spring alone needs minutes to start.
const patience = 5 * time.Minute

// With less, a busy machine causes elections.
const electionTimeout = "--election-timeout=2000"

// Contents by name.
type files = map[string]string

type rig struct {
	testing.TB
	*launcher.Cluster
	client *clientv3.Client
	// Flags for each run of datumctl.
	flags []string
	// Set when the test begins to kill or pause members. Only then is a write repeated.
	faulty bool
}

func newRig(t testing.TB, members int, flags ...string) *rig {
	cluster := launcher.ForTest(t, members, append(flags, "--bcrypt-cost=4", electionTimeout)...)
	client, err := cluster.Connect(cluster.Endpoints()...)
	must.Succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return &rig{TB: t, Cluster: cluster, client: client}
}

func (r *rig) command(arguments ...string) *exec.Cmd {
	flags := append([]string{"--endpoints=" + strings.Join(r.Endpoints(), ","), "--dial-timeout=30s",
		"--command-timeout=60s"}, r.flags...)
	return exec.Command(os.Getenv("DATUMCTL"), append(flags, arguments...)...)
}

// ctl runs datumctl, which must succeed, and returns its standard output.
func (r *rig) ctl(arguments ...string) string {
	r.Helper()
	command := r.command(arguments...)
	var problems bytes.Buffer
	command.Stderr = &problems
	output, err := command.Output()
	if err != nil {
		r.Fatalf("datumctl %.200q: %v: %.2000s", arguments, err, &problems)
	}
	return string(output)
}

// refused runs datumctl, which must fail with this text.
func (r *rig) refused(text string, arguments ...string) {
	r.Helper()
	output, err := r.command(arguments...).CombinedOutput()
	if err == nil || !strings.Contains(string(output), text) {
		r.Fatalf("datumctl %.200q: %v: %.2000s\nwant a failure with %q", arguments, err, output, text)
	}
}

// says runs datumctl, which must end with this code, and returns both of its outputs.
func (r *rig) says(code int, arguments ...string) string {
	r.Helper()
	command := r.command(arguments...)
	output, err := command.CombinedOutput()
	if command.ProcessState.ExitCode() != code {
		r.Fatalf("datumctl %.200q: %v, want code %d: %.2000s", arguments, err, code, output)
	}
	return string(output)
}

// holds checks all keys of a prefix.
func (r *rig) holds(prefix string, want files) {
	r.Helper()
	if got, _ := r.state(prefix); !maps.Equal(got, want) {
		r.Fatalf("%s has %q, want %q", prefix, got, want)
	}
}

func (r *rig) awaitApplications(prefix string, count int) {
	r.Helper()
	must.Happen(r, "the applications report", func() bool { return strings.Count(r.ctl("applications", prefix), "\n") == count })
}

func (r *rig) has(output string, texts ...string) {
	r.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			r.Fatalf("no %q in:\n%.3000s", text, output)
		}
	}
}

// write puts keys and values in one revision.
func (r *rig) write(keysAndValues ...string) {
	r.Helper()
	var puts []clientv3.Op
	for i := 0; i < len(keysAndValues); i += 2 {
		puts = append(puts, clientv3.OpPut(keysAndValues[i], keysAndValues[i+1]))
	}
	write := func(ctx context.Context) error {
		_, err := r.client.Txn(ctx).Then(puts...).Commit()
		return err
	}
	if r.faulty {
		write = must.AcrossFault(3*time.Second, write)
	}
	must.Eventually(r, "write", write)
}

// state returns the values by their keys without the prefix, and the newest revision.
func (r *rig) state(prefix string) (values map[string]string, revision int64) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	response, err := r.client.Get(ctx, prefix, clientv3.WithPrefix())
	must.Succeed(r, err)
	values, revision = map[string]string{}, response.Header.Revision
	for _, datum := range response.Kvs {
		values[string(datum.Key[len(prefix):])] = string(datum.Value)
	}
	return values, revision
}

func (r *rig) revision() int64 {
	r.Helper()
	_, revision := r.state("none")
	return revision
}

func (r *rig) logIndex() uint64 {
	return must.Return[*clientv3.StatusResponse](r)(r.client.Status(r.Context(), r.Member(0).Endpoint())).RaftIndex
}

func (r *rig) compact() { r.ctl("compaction", "--physical", fmt.Sprint(r.revision())) }

func (r *rig) killAll() {
	for _, member := range r.Members {
		must.Succeed(r, member.Kill9())
	}
}

// folder writes the files to a new folder.
func folder(t testing.TB, files map[string]string) string {
	root := t.TempDir()
	for name, content := range files {
		must.Succeed(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		must.Succeed(t, os.WriteFile(filepath.Join(root, name), []byte(content), 0o644))
	}
	return root
}

func filesIn(t testing.TB, root string) map[string]string {
	files := map[string]string{}
	must.Succeed(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		files[path[len(root)+1:]] = string(content)
		return err
	}))
	return files
}
