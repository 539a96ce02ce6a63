// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// The test runs the tutorial's commands as they stand there. Only the cluster is its own, because
// that of the tutorial has fixed ports.
func TestTheTutorialPrintsWhatItPromises(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 3)
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "ETCDCTL_COMMAND_TIMEOUT=60s",
		"ETCDCTL_DIAL_TIMEOUT=30s", "DATUMCTL_STRICT=1", "PATH=" + filepath.Dir(launcher.DatumctlBinary()) + ":" + os.Getenv("PATH")}
	directory := t.TempDir()
	var applications []*rig.Program
	var promised []string
	var watch *rig.Program
	var leader *launcher.Member
	output, kills := "", 0
	for _, block := range projects.Blocks(t, "docs/tutorial.md") {
		code := strings.TrimSpace(block.Code)
		switch {
		case strings.HasPrefix(code, "datumctl watch"):
			// The next command may be quicker than this one.
			watch = rig.Run(t, directory, fmt.Sprint(code, " --rev=", r.Revision()+1), environment)
		case strings.HasPrefix(code, "PUT\n"):
			watch.Await(code)
		case code == "pkill -9 -f data-dir=local.datum/n2":
			leader = must.Return[*launcher.Member](t)(r.Leader(must.Context(t)))
			must.Succeed(t, leader.Kill9())
		case strings.HasSuffix(code, "local_cluster -- n2"):
			must.Succeed(t, leader.Restart())
		case strings.Contains(code, "pkill -9"):
			r.KillAll()
			must.Succeed(t, r.RestartAll())
			kills++
		case strings.Contains(code, "./bazelw"):
		case code == "./shop":
			applications = append(applications, rig.Run(t, goProject(t), code, environment))
		case strings.HasPrefix(code, "java "):
			applications = append(applications, rig.Run(t, javaProject(t), code, environment))
		case block.Language == "sh":
			if strings.Contains(code, "--wait") {
				r.AwaitApplications("/shop/", 2)
			}
			output = rig.Shell(t, directory, code, environment...)
		case strings.HasPrefix(code, "host "):
			promised = append(promised, code)
			rig.AwaitAll(applications, code+"\n")
		default:
			times := regexp.MustCompile(`\S+Z\b`)
			r.Has(times.ReplaceAllString(output, ""), strings.Split(times.ReplaceAllString(code, ""), "\n")...)
		}
	}
	if len(applications) != 2 || kills != 1 || len(promised) < 3 {
		t.Fatalf("the tutorial has %d applications, %d kills and the outputs %q", len(applications), kills, promised)
	}
	for _, application := range applications {
		printed := slices.DeleteFunc(strings.Split(application.Printed(), "\n"), func(line string) bool {
			return !strings.HasPrefix(line, "host ")
		})
		if !slices.Equal(printed, promised) {
			t.Errorf("%v printed %q, want %q", application.Command.Args, printed, promised)
		}
	}
	rig.AwaitAll(startProbes(t, "beside", environment...), "keys 2 changes 4")
}
