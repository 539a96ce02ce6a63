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
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func within(t *testing.T, timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func waitForLine(t *testing.T, member *launcher.Member, text string) {
	t.Helper()
	must.Happen(t, member.Name+" logs "+text, func() bool {
		return strings.Contains(member.LogOfThisProcess(), text)
	})
}

func clientOf(t *testing.T, member *launcher.Member) *clientv3.Client {
	t.Helper()
	client, err := launcher.Connect(member.Endpoint())
	must.Succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func put(t *testing.T, member *launcher.Member, key, value string) {
	t.Helper()
	_, err := clientOf(t, member).Put(within(t, 30*time.Second), key, value)
	must.Succeed(t, err)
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
