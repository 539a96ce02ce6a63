// SPDX-License-Identifier: Apache-2.0

package spring

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/must"
)

// The folder unit has the classes of client/spring/src/test.
var unitProject = projects.Shared(func(t testing.TB) string {
	project := springProject(t)
	projects.Build(t, project, `mkdir -p unit/kinds; cp "$TESTS/kinds/choices.txt" unit/kinds; cp "$TESTS/kinds/Kinds.java.txt" unit/Kinds.java
		javac -encoding UTF-8 -proc:none -parameters -cp 'lib/*:cloud/*:jasypt/*:junit/*' -d unit unit/Kinds.java "$TESTS"/shop/*.java`,
		"TESTS="+projects.Checkout(t)+"/client/spring/src/test")
	return project
})

// The unit tests in client/spring/src/test need no cluster. They run here, and not with Maven, so that
// a user's `mvn install` neither builds nor downloads anything for them.
func TestTheStarter(t *testing.T) {
	t.Parallel()
	project, seed := unitProject(t), must.Seed(t)
	kinds := map[string]string{"Boot 3 with jasypt": "lib3/*:jasypt/*", "Boot 4 with Cloud": "lib/*:cloud/*"}
	if must.RunLong() {
		kinds["Boot 3 with Cloud"], kinds["Boot 4"] = "lib3/*:cloud3/*", "lib/*"
	}
	for name, jars := range kinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Each kind makes other random choices.
			line := fmt.Sprintf("java -Dseed=%d -Drounds=%d -cp 'unit:%s:junit/*' org.junit.platform.console.ConsoleLauncher execute "+
				"--select-package=shop --include-engine=junit-jupiter --fail-if-no-tests --disable-banner --disable-ansi-colors",
				seed+uint64(len(jars)), must.Repetitions(1, 10), jars)
			if !strings.Contains(jars, "cloud") {
				line += " --exclude-tag=cloud"
			}
			output := projects.Build(t, project, line)
			t.Log(output)
			if regexp.MustCompile(`[1-9]\d* \w+ (skipped|aborted)`).MatchString(output) {
				t.Error("a test has not run")
			}
		})
	}
}

// Benchmark.java prints its own figures. It gets the JVM's default compilers, as an application does.
func BenchmarkTheStarter(b *testing.B) {
	b.Log(projects.Build(b, unitProject(b), "unset JAVA_TOOL_OPTIONS; java -cp 'unit:lib/*' shop.Benchmark"))
}
