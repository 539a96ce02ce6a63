// SPDX-License-Identifier: Apache-2.0

package drill

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// checkout is the folder with client/, proto/ and docs/.
func checkout() string {
	if runfiles := os.Getenv("TEST_SRCDIR"); runfiles != "" {
		return filepath.Join(runfiles, os.Getenv("TEST_WORKSPACE"))
	}
	return "../../../.."
}

func run(t *testing.T, program string, arguments ...string) string {
	t.Helper()
	output, err := exec.Command(program, arguments...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v:\n%s", program, arguments, err, output)
	}
	return string(output)
}

// The command lines of the applications in testdata, by language.
type programs map[string][]string

func buildPrograms(t *testing.T) programs {
	home := t.TempDir()
	// Maven does not lock its repository, and another test may download the same files.
	run(t, "bash", "-ec", `mkdir -p "$2/client" ~/.m2
		cp -RL "$1"/client/{go,java} "$2/client"; cp -RL "$1/proto" "$2"; chmod -R u+w "$2"
		cp testdata/app.go.txt "$2/client/go/app.go"
		cp testdata/App.java.txt "$2/client/java/src/main/java/App.java"
		go -C "$2/client/go" build -o "$2/app" app.go
		MAVEN_OPTS="-XX:TieredStopAtLevel=1 $MAVEN_OPTS" flock ~/.m2/datum.lock \
			mvn --batch-mode -q -f "$2/client/java" -DoutputDirectory="$2/lib" \
			compile org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies`, "-", checkout(), home)
	classes := fmt.Sprintf("%[1]s/lib/*:%[1]s/client/java/target/classes", home)
	return programs{
		"go":   {filepath.Join(home, "app")},
		"java": {"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, "App"},
	}
}

// One running application of each language.
type applications struct {
	*testing.T
	all []*launcher.Member
}

func (p programs) start(t *testing.T, endpoints []string, user, password string) applications {
	apps := applications{T: t}
	for language, line := range p {
		arguments := slices.Concat(line[1:], []string{strings.Join(endpoints, ","), user, password, "./cache"})
		apps.all = append(apps.all, launch(t, language, line[0], arguments...))
	}
	return apps
}

// launch runs a program in a folder of its own, until the test ends.
func launch(t *testing.T, name, binary string, arguments ...string) *launcher.Member {
	program := launcher.ProgramForTest(t, name, binary, arguments...)
	must.Succeed(t, program.Launch())
	return program
}

func (a applications) each(do func(*launcher.Member) error) {
	a.Helper()
	for _, app := range a.all {
		must.Succeed(a, do(app))
	}
}

func (a applications) restart() {
	a.each((*launcher.Member).Kill9)
	a.each(func(app *launcher.Member) error { return app.Launch() })
}

var viewLine = regexp.MustCompile(`(?m)^view .*\n`)

// have waits until the newest view of each matches the pattern.
func (a applications) have(pattern string) {
	a.Helper()
	wanted := regexp.MustCompile("^view " + pattern + "\n")
	for _, app := range a.all {
		must.Eventually(a, app.Name+" has "+pattern, func(context.Context) error {
			views := viewLine.FindAllString(app.LogOfThisProcess(), -1)
			if err := app.Crashes(); err != nil || len(views) > 0 && wanted.MatchString(views[len(views)-1]) {
				return err
			}
			return must.ErrNotYet
		})
	}
}

func (a applications) say(text string) {
	a.Helper()
	for _, app := range a.all {
		app.AwaitLog(a, text)
	}
}

// An application that starts slowly may use the standby first, so earlier lines do not count.
func (a applications) neverSaidAfter(earlier, text string) {
	a.Helper()
	for _, app := range a.all {
		if _, later, _ := strings.Cut(app.Log(), earlier); strings.Contains(later, text) {
			a.Fatalf("%s has said %q after %q", app.Name, text, earlier)
		}
	}
}

func (a applications) haveCached(revision int64) {
	a.Helper()
	for _, app := range a.all {
		must.Happen(a, app.Name+" saves its view", func() bool {
			content, _ := os.ReadFile(filepath.Join(app.Place.Directory, "cache"))
			return strings.Contains(string(content), fmt.Sprintf(`"revision":%d,`, revision))
		})
	}
}
