// SPDX-License-Identifier: Apache-2.0

// Package versions tests real servers: the formats of clusters and directories, restores from
// different backups, and members that are far apart.
package versions

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func within(t *testing.T, timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(60 * time.Second); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("this did not happen: %s", what)
		}
	}
}

func waitForLine(t *testing.T, member *launcher.Member, text string) {
	t.Helper()
	eventually(t, member.Name+" logs "+text, func() bool {
		return strings.Contains(member.LogOfThisProcess(), text)
	})
}

func clientOf(t *testing.T, member *launcher.Member) *clientv3.Client {
	t.Helper()
	client, err := launcher.Connect(member.Endpoint())
	must(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func put(t *testing.T, member *launcher.Member, key, value string) {
	t.Helper()
	_, err := clientOf(t, member).Put(within(t, 30*time.Second), key, value)
	must(t, err)
}

// datumctl returns the output of a command that must succeed.
func datumctl(t *testing.T, words ...string) string {
	t.Helper()
	output, err := exec.Command(os.Getenv("DATUMCTL"), words...).CombinedOutput()
	if err != nil {
		t.Fatalf("datumctl %v: %v\n%s", words, err, output)
	}
	return string(output)
}
