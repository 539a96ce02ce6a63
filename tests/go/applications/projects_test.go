// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

//go:embed testdata
var probes embed.FS

const jetcd = `<dependency><groupId>io.etcd</groupId><artifactId>jetcd-core</artifactId>
<version>0.8.5</version></dependency></dependencies>`

// Maven does not lock its repository, and another test may download the same files.
const inTurn = `mvn() { mkdir -p ~/.m2; MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC $MAVEN_OPTS" flock ~/.m2/datum.lock mvn --batch-mode "$@"; }
`

const dependencyPlugin = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:"
const copyDependencies = dependencyPlugin + "copy-dependencies"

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

// followPages does what the pages say in an empty folder, and returns that.
func followPages(t testing.TB, edits *strings.Replacer, pages ...string) string {
	repository, project := t.TempDir(), t.TempDir()
	root, err := filepath.Abs(checkout())
	must.Succeed(t, err)
	rig.Shell(t, repository, fmt.Sprintf(`mkdir client; cp -RL %[1]q/client/{go,java,spring} client; cp -RL %[1]q/proto .
		chmod -R u+w .; git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm test`, root))
	var blocks []block
	for _, page := range pages {
		blocks = append(blocks, blocksOf(t, page)...)
	}
	for _, block := range blocks {
		if name := regexp.MustCompile("Save this as `(.*)`").FindStringSubmatch(block.text); name != nil {
			must.Succeed(t, os.MkdirAll(filepath.Dir(filepath.Join(project, name[1])), 0o755))
			must.Succeed(t, os.WriteFile(filepath.Join(project, name[1]), []byte(edits.Replace(block.code)), 0o644))
			continue
		}
		rig.Shell(t, project, inTurn+block.code, "DATUM_URL=file://"+repository)
	}
	return project
}

// build adds programs of testdata to a project.
func build(t testing.TB, project string, names ...string) {
	for _, name := range names {
		// The suffix hides them from the tools of this module, which lacks their imports.
		source, err := probes.ReadFile("testdata/" + name + ".txt")
		must.Succeed(t, err)
		must.Succeed(t, os.WriteFile(filepath.Join(project, name), source, 0o644))
		script := "javac -J-XX:TieredStopAtLevel=1 -parameters -cp 'lib/*:jasypt/*:cloud/*:classes' -d . " + name
		if stem, isGo := strings.CutSuffix(name, ".go"); isGo {
			script = fmt.Sprintf("mkdir -p cmd/%[1]s; mv %[1]s.go cmd/%[1]s; go mod tidy; go build -o . ./cmd/%[1]s", stem)
		}
		rig.Shell(t, project, script)
	}
}

// The two probes were written for the libraries of release 0.2. They must work without a change.
func newGoProject(t testing.TB) string {
	project := followPages(t, strings.NewReplacer(), "client/go/README.md", "client/go/koanfprovider/README.md")
	build(t, project, "probe.go", "app.go", "mortal.go", "loader.go")
	return project
}

func newJavaProject(t testing.TB) string {
	project := followPages(t, strings.NewReplacer("</dependencies>", jetcd, "datum-config", "datum-client"), "client/java/README.md")
	build(t, project, "Probe.java", "App.java", "Beside.java", "Callbacks.java", "Mortal.java", "Trying.java")
	getsTheSameJars(t, project, "datum-client", "0.1.0")
	getsTheSameJars(t, project, "datum-client", "0.3.0")
	return project
}

// getsTheSameJars checks an application that still names the version of an earlier release.
func getsTheSameJars(t testing.TB, project, artifact, version string) {
	rig.Shell(t, project, inTurn+fmt.Sprintf(`sed '/%s/{n;s/>.*</>%[2]s</}' pom.xml >earlier.xml; grep -q '>%[2]s<' earlier.xml
			mvn -q -f earlier.xml -DoutputDirectory=lib-%[2]s %s
			diff -r lib lib-%[2]s`, artifact, version, copyDependencies))
}

// The folder lib has the Spring Boot of the README, and lib3 has version 3. The folders cloud and
// cloud3 have their Spring Clouds, and jasypt has what its name says.
func newSpringProject(t testing.TB) string {
	project := followPages(t, strings.NewReplacer(), "client/spring/README.md")
	// An application that names 0.3.0 gets the same starter, and still gRPC for the stubs.
	rig.Shell(t, project, inTurn+`sed '/datum-spring-boot-starter/{n;s/>.*</>0.3.0</}' pom.xml >earlier.xml
		mvn -q -f earlier.xml -DoutputDirectory=earlier `+copyDependencies+`
		cmp lib/datum-spring* earlier/datum-spring*-0.3.0.jar; cmp lib/datum-config* earlier/datum-client*
		ls earlier/grpc-stub* earlier/grpc-netty-shaded*; [ -z "$(find lib -name 'grpc*')" ]`)
	rig.Shell(t, project, inTurn+`sed '/starter-parent/{n;s/>.*</>3.5.16</}' pom.xml >three.xml; grep -q '>3.5.16<' three.xml
		mvn -q -f three.xml -DoutputDirectory=lib3 `+copyDependencies+`
		item() { echo "<artifactItem><groupId>$2</groupId><artifactId>$3</artifactId><version>$4</version><outputDirectory>$1</outputDirectory></artifactItem>"; }
		cat >more.xml <<END
<project><modelVersion>4.0.0</modelVersion><groupId>a</groupId><artifactId>b</artifactId><version>1</version>
<build><plugins><plugin><artifactId>maven-dependency-plugin</artifactId><configuration><artifactItems>
$(item cloud org.springframework.cloud spring-cloud-context 5.1.0; item cloud org.springframework.security spring-security-crypto 6.5.1
item cloud3 org.springframework.cloud spring-cloud-context 4.3.0; item cloud3 org.springframework.security spring-security-crypto 6.5.1
item jasypt org.jasypt jasypt 1.9.3; for part in "" -starter; do item jasypt com.github.ulisesbocchio jasypt-spring-boot$part 3.0.5; done)
</artifactItems></configuration></plugin></plugins></build></project>
END
		mvn -q -f more.xml `+dependencyPlugin+"copy")
	build(t, project, "Pool.java", "Kinds.java", "MortalBean.java", "Clumsy.java")
	rig.Shell(t, project, "mv shop/* classes/shop")
	return project
}
