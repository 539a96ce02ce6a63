// SPDX-License-Identifier: Apache-2.0

package surface

import (
	"context"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/upgrade/release"
)

//go:embed testdata/cases
var cases embed.FS

// Each topic has a file of command lines in testdata/cases, and a record for each release.
var topics = []string{"values", "datumctl", "chart"}

// A line that exits with this code uses what the release does not offer, so it promises nothing.
const notOffered = "exit 2\n"

// What differs from run to run, and the padding of tables, which depends on it.
var masks = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`127\.0\.0\.1:\d{4,}`), "ADDRESS"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?`), "TIME"},
	{regexp.MustCompile(`\b[0-9a-f]{12,}\b`), "1"},
	{regexp.MustCompile(`(?i)(raft_?term" ?: ?)\d+`), "${1}1"},
	{regexp.MustCompile(`─+`), "─"},
	{regexp.MustCompile(` *│ *`), "│"},
	{regexp.MustCompile(`(Git SHA|Retained history): .*`), "$1"},
	{regexp.MustCompile(`("retained_bytes\w*":)\d+`), "${1}1"},
}

// RecordBehaviour writes each topic's command lines, with their output and exit code, to a
// directory. A record has its own copy of the lines, so the cases may change later.
func RecordBehaviour(build release.Build, source, directory string) error {
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return err
	}
	for _, topic := range topics {
		text, err := cases.ReadFile("testdata/cases/" + topic + ".txt")
		if err != nil {
			return err
		}
		text = regexp.MustCompile(`(.* -w )\*(.*\n)`).ReplaceAll(text, []byte("${1}simple$2${1}json$2${1}fields$2${1}table$2"))
		lines := regexp.MustCompile(`(?m)^[^#\n].*`).FindAllString(string(text), -1)
		var record []byte
		err = play(build, source, "", lines, func(i int, result, stderr string) {
			if strings.HasSuffix(result, notOffered) {
				fmt.Printf("left out: %s: %.100q\n", lines[i], stderr)
			} else {
				record = fmt.Appendf(record, "$ %s\n%s", lines[i], result)
			}
		})
		if err == nil {
			err = os.WriteFile(filepath.Join(directory, topic+".txt"), record, 0o644)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// play runs the lines in a new folder, with a new server. A result has the standard output and the
// exit code. If `built` names a folder, several plays share the programs that they compile.
func play(build release.Build, source, built string, lines []string, tell func(i int, result, stderr string)) error {
	work, err := os.MkdirTemp("", "datum-behaviour-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if err := os.CopyFS(work, cases); err != nil {
		return err
	}
	var flags []string
	if help, _ := exec.Command(build.Server, "--help").CombinedOutput(); strings.Contains(string(help), "--archive-url") {
		flags = []string{"--archive-url=file://" + work + "/archive"}
	}
	cluster, err := launcher.Start(1, build.Server, flags...)
	if err != nil {
		return err
	}
	defer cluster.Close()
	environment := append(os.Environ(), "TZ=UTC", "WORK="+work, "SOURCE="+source, "BUILT="+built,
		"DATUMCTL="+build.Datumctl, "ETCDCTL_ENDPOINTS="+cluster.Member(0).Endpoint())
	for i, line := range lines {
		// Maven and Go may have to download and compile much.
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		command := exec.CommandContext(ctx, "bash", "-c", "source testdata/cases/functions.sh\n"+line)
		var stderr strings.Builder
		command.Dir, command.Env, command.Stderr, command.WaitDelay = work, environment, &stderr, time.Second
		output, err := command.Output()
		cancel()
		if code := command.ProcessState.ExitCode(); code < 0 || code == 127 {
			return fmt.Errorf("cannot run %s: %w\n%s", line, err, &stderr)
		}
		text := strings.ReplaceAll(string(output), work, "WORK")
		for _, mask := range masks {
			text = mask.pattern.ReplaceAllString(text, mask.with)
		}
		tell(i, fmt.Sprintf("%sexit %d\n", text, command.ProcessState.ExitCode()), stderr.String())
	}
	return nil
}
