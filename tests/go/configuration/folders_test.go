// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"fmt"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

func TestApplyLeavesOutWhatItIsToldAndWarnsOfWhatGitIgnores(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	root := rig.Folder(t, rig.Files{".gitignore": ".env\ntmp/\n", "c/.env": "secret", "c/tmp/x": "", "c/a.yaml": "a: 1", "c/chart.yaml": "a: {{ x"})
	rig.Shell(t, root, "git init -q")
	apply := []string{"apply", root + "/c", "--prefix=/p", "--prune", "--strict", "--no-check-for", "chart.*"}
	r.Refused(`2 files (".env", "tmp/x") that git ignores`, apply...)
	rig.Shell(t, root, "rm .git/HEAD")
	r.Refused(`2 files (".env", "tmp/x") that git ignores`, apply...)
	r.Ctl("apply", root+"/c/tmp", "--prefix=/built", "--strict")
	rig.Shell(t, root, `printf '\xef\xbb\xbf.env \r\n# a.yaml\r\n!tmp' >c/.datumignore; mkfifo c/tmp/pipe`)
	r.Write("/p/locks/a", "theirs")
	excluded := []string{"--exclude", "tmp/", "--exclude=/locks"}
	r.Has(r.Ctl(append(apply, excluded...)...), "skip /p/locks/a")
	r.Holds("/p/", rig.Files{"a.yaml": "a: 1", "chart.yaml": "a: {{ x", "locks/a": "theirs"})
	r.Ctl(append([]string{"diff", root + "/c", "--prefix=/p", "--exit-code"}, excluded...)...)
	rig.Shell(t, root, "echo 'a: [' >c/a.yaml")
	r.Refused("a.yaml:2:", append(apply, excluded...)...)
}

func TestPatternsMeanWhatTheyMeanToGit(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	random := must.Random(t)
	one := func(from ...string) string { return from[random.IntN(len(from))] }
	all := rig.Files{}
	for round := range 100 {
		for range 12 {
			all[fmt.Sprint(round, "/", pieces(random, 3, "a/", "b/"), one("f", "g.x", ".x"))] = ""
		}
		for range 5 {
			all[fmt.Sprint(round, one("/", "/", "/a/"), ".datumignore")] += one("", "", "!") + one("", "/") +
				pieces(random, 2, "a/", "b/", "*/", "**/") + one("a", "b/", "f", "*.x", "?", "[f-g]*", "**", "*/") + "\n"
		}
	}
	root, want := rig.Folder(t, all), rig.Files{}
	for name := range strings.FieldsSeq(rig.Shell(t, root, "git init -q; git ls-files -o --exclude-per-directory=.datumignore -x .datumignore")) {
		want[name] = ""
	}
	r.Ctl("apply", root, "--prefix=/p")
	r.Holds("/p/", want)
}

func TestApplyReadsTheVolumesOfKubernetes(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	// A disk, with a projected volume in the middle of an update. That has another mount within it.
	root := rig.Folder(t, rig.Files{"lost+found/1": "", "v/..old/gone": "", "v/..new/sub/a": "1", "v/..new/added": "2",
		"v/secret/..1/b": "3", "v/by-sub-path": "4"})
	rig.Shell(t, root+"/v", "ln -s ..new ..data; ln -s ..data/{sub,gone} .; cd secret; ln -s ..1 ..data; ln -s ..data/b .")
	r.Ctl("apply", root, "--prefix=/p")
	r.Holds("/p/", rig.Files{"v/sub/a": "1", "v/added": "2", "v/secret/b": "3", "v/by-sub-path": "4"})
	rig.Shell(t, root, "ln -s . loop")
	r.Refused("a folder above it", "apply", root, "--prefix=/p")
	rig.Shell(t, root, "rm loop; ln -s .. ..data")
	r.Refused("out of the folder", "apply", root, "--prefix=/p")
}

func TestExportKeepsTheOwner(t *testing.T) {
	t.Parallel()
	must.BeRoot(t, "only root can give a file away")
	r := rig.New(t, 1)
	r.Write("/p/a", "new")
	target := rig.Folder(t, rig.Files{"a": "old"})
	rig.Shell(t, target, "chown 1234:2345 a; chmod 640 a")
	r.Ctl("export", target, "--prefix=/p")
	r.Has(rig.Shell(t, target, "stat -c '%u:%g %a' a; cat a"), "1234:2345 640\nnew")
}
