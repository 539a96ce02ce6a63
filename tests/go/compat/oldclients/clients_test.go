// SPDX-License-Identifier: Apache-2.0

// Package oldclients runs the first Go clients of etcd 3.4, 3.5 and 3.6, each with the grpc-go of its
// time. They differ in what they send as :authority.
package oldclients

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const answers = "get key=value\nwatch PUT key\nrenew 600\nwatch DELETE key\n"

// build gives each version a module of its own, because a module has only one grpc-go.
func build(t *testing.T, version, importPath string) string {
	module := t.TempDir()
	for to, from := range map[string]string{"main.go": "client.go.txt", "go.mod": version + ".mod",
		"go.sum": version + ".sum"} {
		text := must.Return[[]byte](t)(os.ReadFile(filepath.Join("testdata", from)))
		text = bytes.ReplaceAll(text, []byte(`"go.etcd.io/etcd/client/v3"`), []byte(`"`+importPath+`"`))
		must.Succeed(t, os.WriteFile(filepath.Join(module, to), text, 0o644))
	}
	if output, err := exec.Command("go", "-C", module, "build", "-o", "client").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return filepath.Join(module, "client")
}

func TestTheOldestGoClientsWork(t *testing.T) {
	// Bazel's directory is too long for the path of a socket.
	directory := must.Return[string](t)(os.MkdirTemp("/tmp", "datum-socket-"))
	t.Cleanup(func() { os.RemoveAll(directory) })
	socket := "unix://" + directory + "/socket"
	cluster := launcher.ForTestWith(t, launcher.Options{Members: 1,
		Prepare: func(_ *launcher.Cluster, member *launcher.Member) error {
			member.AddFlags("--listen-client-urls=" + member.ClientURL + "," + socket)
			return nil
		}})
	must.Succeed(t, cluster.TurnOnAuthentication(t.Context()))
	member := cluster.Member(0)
	for version, importPath := range map[string]string{"3.4.0": "go.etcd.io/etcd/clientv3",
		"3.5.0": "go.etcd.io/etcd/client/v3", "3.6.0": "go.etcd.io/etcd/client/v3"} {
		t.Run(version, func(t *testing.T) {
			client := build(t, version, importPath)
			for name, endpoint := range map[string]string{"address": member.Endpoint(),
				"url": member.ClientURL, "socket": socket} {
				t.Run(name, func(t *testing.T) {
					command := exec.Command(client, endpoint, "app", launcher.Password)
					command.Stderr = t.Output()
					if output, err := command.Output(); err != nil || string(output) != answers {
						t.Errorf("got %q and the error %v, want %q", output, err, answers)
					}
				})
			}
		})
	}
}
