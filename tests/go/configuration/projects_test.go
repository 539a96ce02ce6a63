// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

//go:embed testdata
var probes embed.FS

const jetcd = `<dependency><groupId>io.etcd</groupId><artifactId>jetcd-core</artifactId>
<version>0.8.5</version></dependency></dependencies>`

// checkout is the folder with client/, proto/ and docs/.
func checkout() string {
	if runfiles := os.Getenv("TEST_SRCDIR"); runfiles != "" {
		return filepath.Join(runfiles, os.Getenv("TEST_WORKSPACE"))
	}
	return "../../.."
}

// A block is code in a page. Its text is what the page says before it.
type block struct{ text, language, code string }

func blocksOf(t testing.TB, page string) (blocks []block) {
	content, err := os.ReadFile(filepath.Join(checkout(), page))
	must.Succeed(t, err)
	for _, found := range regexp.MustCompile("(?s)(.*?)```(\\w*)\n(.*?)```").FindAllStringSubmatch(string(content), -1) {
		blocks = append(blocks, block{found[1], found[2], found[3]})
	}
	return blocks
}

func shell(t testing.TB, directory, script string, environment ...string) string {
	t.Helper()
	command := exec.Command("bash", "-ec", script)
	command.Dir, command.Env = directory, append(os.Environ(), environment...)
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v:\n%s", script, err, output)
	}
	return string(output)
}

// newProject follows the README of a client in an empty folder, and adds the probe of testdata.
func newProject(t testing.TB, language string) string {
	repository, project := t.TempDir(), t.TempDir()
	root, err := filepath.Abs(checkout())
	must.Succeed(t, err)
	shell(t, repository, fmt.Sprintf(`mkdir client; cp -RL %[1]q/client/%[2]s client; cp -RL %[1]q/proto .
		chmod -R u+w .; git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm test`, root, language))
	for _, block := range blocksOf(t, "client/"+language+"/README.md") {
		if name := regexp.MustCompile("Save this as `(.*)`").FindStringSubmatch(block.text); name != nil {
			code := strings.Replace(block.code, "</dependencies>", jetcd, 1)
			must.Succeed(t, os.WriteFile(filepath.Join(project, name[1]), []byte(code), 0o644))
			continue
		}
		// Maven does not lock its repository, and another test may download the same files.
		const inTurn = "mvn() { mkdir -p ~/.m2; flock ~/.m2/datum.lock mvn --batch-mode \"$@\"; }\n"
		shell(t, project, inTurn+block.code, "DATUM_URL=file://"+repository, "MAVEN_OPTS=-XX:TieredStopAtLevel=1 "+os.Getenv("MAVEN_OPTS"))
	}
	name, build := "Probe.java", "javac -J-XX:TieredStopAtLevel=1 -cp 'lib/*' Probe.java"
	if language == "go" {
		name, build = "probe.go", "mkdir cmd; mv probe.go cmd; go mod tidy; go build -o probe ./cmd"
	}
	// The suffix hides the probe from the tools of this module, which lacks its imports.
	source, err := probes.ReadFile("testdata/" + name + ".txt")
	must.Succeed(t, err)
	must.Succeed(t, os.WriteFile(filepath.Join(project, name), source, 0o644))
	shell(t, project, build)
	if language == "java" {
		// Applications of the first releases name the version 0.1.0, and must get the same jars.
		shell(t, project, `sed '/datum-client/{n;s/>.*</>0.1.0</}' pom.xml >first.xml; grep -q '>0.1.0<' first.xml
			flock ~/.m2/datum.lock mvn --batch-mode -q -f first.xml -DoutputDirectory=first \
				org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies
			diff -r lib first`, "MAVEN_OPTS=-XX:TieredStopAtLevel=1 "+os.Getenv("MAVEN_OPTS"))
	}
	return project
}
