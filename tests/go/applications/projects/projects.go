// SPDX-License-Identifier: Apache-2.0

// Package projects builds applications outside the checkout, as the READMEs of the libraries say.
package projects

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

// Maven does not lock its repository, and another test may download the same files.
// The Java library takes long to build, and the tests of several targets install it. So an install
// is left out if neither its sources nor its results have changed since the last one. It would also
// replace the jars while another test compares them.
const inTurn = `
mvn() (
	set -o pipefail
	mkdir -p ~/.m2; exec 9>~/.m2/datum.lock; flock 9
	export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC $MAVEN_OPTS"
	[ "$*" = "-q -f datum/client/java install" ] || exec mvn --batch-mode "$@"
	sums() {
		find datum/client/java/{pom.xml,src} datum/proto -type f -exec sha256sum {} + | sort &&
			sha256sum ~/.m2/repository/dev/datum/datum-{client,config}/*/*.{jar,pom}
	}
	if ! sums | cmp -s - ~/.m2/datum-java.sums; then
		command mvn --batch-mode "$@"
		sums >~/.m2/datum-java.sums || rm ~/.m2/datum-java.sums
	fi
)
export GOGC=400 JAVA_TOOL_OPTIONS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
`

// DependencyPlugin needs a goal at its end.
const DependencyPlugin = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:"

// CopyDependencies is the goal that copies a project's jars to the folder -DoutputDirectory.
const CopyDependencies = DependencyPlugin + "copy-dependencies"

// The folder with all projects of this process.
var home string

// Main is the TestMain of a package that builds projects. They outlast the test that has built them.
func Main(m *testing.M) {
	var err error
	if home, err = os.MkdirTemp(os.Getenv("TEST_TMPDIR"), "projects"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(home)
	m.Run()
}

// Shared builds a project when the first test asks for its folder.
func Shared(build func(testing.TB) string) func(testing.TB) string {
	var once sync.Once
	var folder string
	return func(t testing.TB) string {
		t.Helper()
		if once.Do(func() { folder = build(t) }); folder == "" {
			t.Fatal("the build of the project has failed in another test")
		}
		return folder
	}
}

// Checkout is the folder with client/, proto/ and docs/.
func Checkout(t testing.TB) string {
	if runfiles := os.Getenv("TEST_SRCDIR"); runfiles != "" {
		return filepath.Join(runfiles, os.Getenv("TEST_WORKSPACE"))
	}
	return must.Return[string](t)(filepath.Abs("../../.."))
}

// A Block is code in a page. Its Text is what the page says before it.
type Block struct{ Text, Language, Code string }

// Blocks reads a page of the checkout.
func Blocks(t testing.TB, page string) (blocks []Block) {
	content := must.Return[[]byte](t)(os.ReadFile(filepath.Join(Checkout(t), page)))
	for _, found := range regexp.MustCompile("(?s)(.*?)```(\\w*)\n(.*?)```").FindAllStringSubmatch(string(content), -1) {
		blocks = append(blocks, Block{found[1], found[2], found[3]})
	}
	return blocks
}

// Build is rig.Shell for scripts that call mvn, javac or go.
func Build(t testing.TB, project, script string, environment ...string) string {
	t.Helper()
	return rig.Shell(t, project, inTurn+script, environment...)
}

// SaveIn saves the code if the page says so. The edits may be nil.
func (b Block) SaveIn(t testing.TB, project string, edits *strings.Replacer) bool {
	name := regexp.MustCompile("Save this as `(.*)`").FindStringSubmatch(b.Text)
	if name == nil {
		return false
	}
	if edits != nil {
		b.Code = edits.Replace(b.Code)
	}
	save(t, filepath.Join(project, name[1]), b.Code)
	return true
}

// Repository returns the URL of a git repository with the checkout's libraries and protos.
func Repository(t testing.TB) string {
	repository := t.TempDir()
	rig.Shell(t, repository, `mkdir client
		for part in api proto client/{go,java,spring}; do [ ! -d "$ROOT/$part" ] || cp -RL "$ROOT/$part" $part; done
		chmod -R u+w .; rm -rf client/*/target
		git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm test`, "ROOT="+Checkout(t))
	return "file://" + repository
}

// FromPages does what the pages say in an empty folder, and returns that. The edits may be nil.
func FromPages(t testing.TB, edits *strings.Replacer, pages ...string) string {
	repository, project := Repository(t), must.Return[string](t)(os.MkdirTemp(home, ""))
	for _, page := range pages {
		for _, block := range Blocks(t, page) {
			if !block.SaveIn(t, project, edits) {
				Build(t, project, block.Code, "DATUM_URL="+repository)
			}
		}
	}
	return project
}

// AddGo builds programs of the package's testdata in a project.
func AddGo(t testing.TB, project string, names ...string) {
	for _, name := range names {
		save(t, filepath.Join(project, "cmd", name, "main.go"), source(t, name+".go"))
	}
	Build(t, project, "go mod tidy; go build -o . ./cmd/"+strings.Join(names, " ./cmd/"))
}

// AddJava compiles classes of the package's testdata into a project's folder classes.
func AddJava(t testing.TB, project string, names ...string) {
	for _, name := range names {
		save(t, filepath.Join(project, name+".java"), source(t, name+".java"))
	}
	Build(t, project, "javac -parameters -cp 'lib/*:classes' -d classes "+strings.Join(names, ".java ")+".java")
}

// The suffix hides a program from the tools of this module, which lacks its imports.
func source(t testing.TB, name string) string {
	return string(must.Return[[]byte](t)(os.ReadFile("testdata/" + name + ".txt")))
}

func save(t testing.TB, path, content string) {
	must.Succeed(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must.Succeed(t, os.WriteFile(path, []byte(content), 0o644))
}
