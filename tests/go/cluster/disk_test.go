// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sort"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func atoi(t *testing.T, text string) int {
	t.Helper()
	number, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return number
}

func put(t *testing.T, ctx context.Context, cluster *launcher.Cluster, from, to int) {
	t.Helper()
	client, err := launcher.Connect(cluster.Endpoints()...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for i := from; i < to; i++ {
		if _, err := client.Put(ctx, fmt.Sprintf("write/00/%06d", i), strconv.Itoa(i)); err != nil {
			t.Fatal(err)
		}
	}
}

// Returns the newest segment of a member's Raft log, and the size of its content.
func lastSegment(t *testing.T, member *launcher.Member) (string, int) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(member.DataDir(), "log", "*.log"))
	if err != nil || len(names) == 0 {
		t.Fatalf("no log in %s: %v", member.DataDir(), err)
	}
	sort.Strings(names)
	path := names[len(names)-1]
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return path, len(bytes.TrimRight(content, "\x00"))
}

// A member whose log has lost its last entries starts and catches up. After kill -9, its state is
// older than the end of the log. After a clean stop, its state is newer.
func TestAMemberWithATruncatedLogCatchesUp(t *testing.T) {
	cluster := launcher.ForTest(t, 3)
	ctx := deadline(t, 2*time.Minute)
	for round, end := range []func(*launcher.Member) error{
		(*launcher.Member).Kill9, (*launcher.Member).Stop} {
		put(t, ctx, cluster, round*400, round*400+200)
		victim, err := cluster.Follower(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if err := end(victim); err != nil {
			t.Fatal(err)
		}
		put(t, ctx, cluster, round*400+200, round*400+400)
		path, filled := lastSegment(t, victim)
		if err := os.Truncate(path, int64(filled-50*512-100)); err != nil {
			t.Fatal(err)
		}
		if err := victim.Restart(); err != nil {
			t.Fatal(err)
		}
		held, err := holdings(ctx, victim)
		if err != nil {
			t.Fatal(err)
		}
		if len(held) != round*400+400 {
			t.Fatalf("round %d: %s has %d of %d keys", round, victim.Name, len(held), round*400+400)
		}
	}
}

// Each batch needs one fdatasync, for the log. strace shows that no other file is synced.
func TestEachBatchNeedsOneSync(t *testing.T) {
	must.BeAbleToTrace(t, 0)
	if _, err := exec.LookPath("strace"); err != nil {
		t.Fatal("this test needs strace (Debian package strace)")
	}
	cluster := launcher.ForTest(t, 3)
	ctx := deadline(t, time.Minute)
	put(t, ctx, cluster, 0, 1)
	// A new member flushes its state and creates its spare segment in the background, with syncs.
	for _, member := range cluster.Members {
		member.AwaitLog(t, "large values are stored apart")
		must.Succeed(t, member.WaitIdle(must.Patience))
	}

	traces := make([]string, len(cluster.Members))
	var tracers []*exec.Cmd
	for i, member := range cluster.Members {
		traces[i] = filepath.Join(t.TempDir(), member.Name+".strace")
		tracer := exec.Command("strace", "-f", "-y", "-e", "trace=fsync,fdatasync,sync_file_range,msync",
			"-o", traces[i], "-p", strconv.Itoa(member.Pid()))
		said := must.Return[io.ReadCloser](t)(tracer.StderrPipe())
		if err := tracer.Start(); err != nil {
			t.Fatal(err)
		}
		if line, err := bufio.NewReader(said).ReadString('\n'); !strings.Contains(line, "attached") {
			t.Fatal(line, err)
		}
		tracers = append(tracers, tracer)
	}
	const puts = 100
	put(t, ctx, cluster, 1, 1+puts)
	for _, member := range cluster.Members {
		member.CatchUp(t)
	}
	for _, tracer := range tracers {
		_ = tracer.Process.Signal(syscall.SIGINT)
		_ = tracer.Wait()
	}
	for i, member := range cluster.Members {
		trace, err := os.ReadFile(traces[i])
		if err != nil {
			t.Fatal(err)
		}
		onLog, elsewhere := 0, []string{}
		for _, line := range strings.Split(string(trace), "\n") {
			switch {
			case !strings.Contains(line, "sync") || strings.Contains(line, "resumed"):
			case strings.Contains(line, "fdatasync") && strings.Contains(line, "/log/"):
				onLog++
			default:
				elsewhere = append(elsewhere, line)
			}
		}
		t.Logf("%s: %d puts one after the other, %d fdatasync on the log", member.Name, puts, onLog)
		if len(elsewhere) > 0 {
			t.Errorf("%s syncs other files than the log: %s", member.Name, strings.Join(elsewhere, "\n"))
		}
		if onLog > puts+10 || onLog < puts/2 {
			t.Errorf("%s needed %d fdatasync for %d puts", member.Name, onLog, puts)
		}
	}
}
