// SPDX-License-Identifier: Apache-2.0

// Package takeover starts Datum on the directories of real etcd members.
package takeover

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func stock(t testing.TB, program string) string {
	t.Helper()
	path, err := launcher.Stock(program)
	must.Succeed(t, err)
	return path
}

// etcdServer returns the etcd to take over. DATUM_ETCD may name one of another version.
func etcdServer(t testing.TB) string {
	if path := os.Getenv("DATUM_ETCD"); path != "" {
		return path
	}
	return stock(t, "server")
}

func datum() string { return launcher.ServerBinary() }

func start(t testing.TB, options launcher.Options) *launcher.Cluster {
	t.Helper()
	cluster, err := launcher.StartWith(options)
	must.Succeed(t, err)
	cluster.EndWith(t)
	return cluster
}

// startEtcd runs a cluster whose members have the key "a" with the value "etcd".
func startEtcd(t testing.TB, members int, flags ...string) *launcher.Cluster {
	t.Helper()
	cluster := start(t, launcher.Options{Members: members, Binary: etcdServer(t), Flags: flags})
	put(t, cluster.Member(0), "etcd")
	requireValue(t, "etcd", cluster.Members...)
	return cluster
}

// kill ends the members, and gives them `binary` for their next start.
func kill(t testing.TB, binary string, members ...*launcher.Member) {
	t.Helper()
	for _, member := range members {
		if member.Running() {
			must.Succeed(t, member.Kill9())
		}
		member.UseBinary(binary)
	}
}

func connect(t testing.TB, member *launcher.Member) *clientv3.Client {
	t.Helper()
	client, err := launcher.Connect(member.Endpoint())
	must.Succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func put(t testing.TB, member *launcher.Member, value string) {
	t.Helper()
	client := connect(t, member)
	must.RecoverIf(t, member.Disturbed(), "put", func(ctx context.Context) error {
		_, err := client.Put(ctx, "a", value)
		return err
	})
}

// requireValue requires that the first read that succeeds on each member finds this value of "a".
// The empty value stands for no key.
func requireValue(t testing.TB, value string, members ...*launcher.Member) (got *clientv3.GetResponse) {
	t.Helper()
	for _, member := range members {
		client := connect(t, member)
		must.RecoverIf(t, member.Disturbed(), "read", func(ctx context.Context) (err error) {
			got, err = client.Get(ctx, "a")
			return err
		})
		found := ""
		for _, kv := range got.Kvs {
			found = string(kv.Value)
		}
		if found != value {
			t.Fatalf("%s has %q, not %q", member.Name, found, value)
		}
	}
	return got
}

// requireRefusal starts the member. It must end with this reason, and leave member/ as it was.
func requireRefusal(t testing.TB, member *launcher.Member, reason string, flags ...string) {
	t.Helper()
	before := filesOfEtcd(t, member)
	must.Succeed(t, member.Launch(flags...))
	must.Succeed(t, member.WaitEnd(must.Patience))
	if log := member.LogOfThisProcess(); member.ExitCode() != 1 || !strings.Contains(log, reason) {
		t.Fatalf("exit code %d, and %q is wanted in:\n%s", member.ExitCode(), reason, log)
	}
	requireEqual(t, "member/", filesOfEtcd(t, member), before)
}

func requireEqual(t testing.TB, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("%s:\n got %v\nwant %v", what, got, want)
	}
}

// filesOfEtcd returns the hashes of the files in member/, by their paths in it.
func filesOfEtcd(t testing.TB, member *launcher.Member) map[string]string {
	t.Helper()
	hashes := map[string]string{}
	folder := os.DirFS(filepath.Join(member.DataDir(), "member"))
	err := fs.WalkDir(folder, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasSuffix(path, ".tmp") {
			return err
		}
		content, err := fs.ReadFile(folder, path)
		hashes[path] = fmt.Sprintf("%.6x", sha256.Sum256(content))
		return err
	})
	if !errors.Is(err, fs.ErrNotExist) {
		must.Succeed(t, err)
	}
	return hashes
}

// shell runs a script with the member's data directory as $DATA.
func shell(t testing.TB, member *launcher.Member, script string, arguments ...string) {
	t.Helper()
	command := exec.Command("bash", append([]string{"-euc", script, "bash"}, arguments...)...)
	command.Env = append(os.Environ(), "DATA="+member.DataDir())
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, output)
	}
}
