# SPDX-License-Identifier: Apache-2.0
"""Checks that each linter of new_files.py finds a planted offence, but not in an old file.

A linter that is missing or crashes must also fail.
"""

import os
import shutil
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import new_files
import tidy

CPP = "int*  Nothing() { return 0; }\n"
GO = 'package p\n\nimport "fmt"\n\nfunc  init() { fmt.Printf("%d", "text") }\n'
PYTHON = "import os\nimport stale\ndef untyped(): pass\nstale.untyped()\n"
SHELL = "#!/bin/sh\necho $1\n"
TYPESCRIPT = "export  function untyped(argument) { return argument; }\n"
# What follows the name of a file in a finding.
PLACE = r"(:\d| line|\.orig|\(\d|(?<=\.ts)\n|(?<=\.tsx)\n)"
PLANTED = {
    "checkstyle": ["{}.java"],
    "clang_format": ["base/{}.cc", "base/{}.h"],
    "clang_tidy": ["base/{}.cc", "base/{}.h", "base/{}_alone.h"],
    "eslint": ["{}.ts", "{}.tsx"],
    "go_vet": ["{}.go"],
    "gofmt": ["{}.go"],
    "mypy": ["{}.py"],
    "prettier": ["{}.ts", "{}.tsx"],
    "ruff": ["{}.py"],
    "shellcheck": ["{}.sh", "{}_script"],
    "suffixes": ["{}.cpp"],
    "tsc": ["{}.ts", "{}.tsx"],
}


def plant(root, name):
    files = {
        f"base/{name}.cc": '#include "base/fresh.h"\n#include "base/stale.h"\n' + CPP,
        f"base/{name}.h": CPP.replace("Nothing", name),
        f"base/{name}_alone.h": CPP,
        f"{name}.go": GO,
        f"{name}.java": "class lower_case {}\n",
        f"{name}.py": PYTHON,
        f"{name}_test.py": "def test(): pass\n",
        f"{name}.cpp": "",
        f"{name}.ts": TYPESCRIPT,
        f"{name}.tsx": TYPESCRIPT,
        f"{name}.sh": SHELL,
        f"{name}_script": SHELL,
    }
    for path, text in files.items():
        (root / path).write_text(text)
    return set(files)


class NewFilesTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        (self.root / "base").mkdir()
        (self.root / "go.mod").write_text("module planted\n\ngo 1.27\n")
        for name in (".clang-format", ".clang-tidy"):
            shutil.copy(Path(__file__).resolve().parents[2] / name, self.root)
        plant(self.root, "fresh")
        self.old = plant(self.root, "stale")

    def test_only_new_files_are_reported(self):
        outputs = new_files.check(self.root, self.old)
        self.assertEqual(outputs.keys(), PLANTED.keys())
        for linter, paths in PLANTED.items():
            for path in paths:
                self.assertRegex(outputs[linter], path.format("fresh") + PLACE)
            self.assertNotRegex(outputs[linter], r"stale\S*" + PLACE)
        self.assertNotIn("fresh_test.py", outputs["mypy"])
        self.assertNotIn("no-untyped-call", outputs["mypy"])

    def test_clang_tidy_finds_one_offence_among_good_files(self):
        paths = [f"base/{name}.cc" for name in "abc"]
        for path in paths:
            (self.root / path).write_text("static const int kSameName = 1;\n")
        self.assertEqual(new_files.clang_tidy(self.root, paths), "")
        (self.root / paths[1]).write_text(CPP)
        (self.root / paths[2]).write_text("int Good() { return 1; }\n")
        self.assertRegex(new_files.clang_tidy(self.root, paths), r"base/b\.cc:1:.*nullptr")

    def test_clang_tidy_leaves_only_unchanged_files_to_ci(self):
        def is_checked(path, everything=""):
            with (mock.patch.dict(os.environ, DATUM_TIDY_ALL=everything),
                  mock.patch.object(tidy.Tidy, "findings", return_value="found")):
                return bool(tidy.check(self.root, [path], self.root / "cache"))

        def git(*arguments):
            done = new_files.run(self.root, "git", "-c", "user.name=test", "-c", "commit.gpgsign=0",
                                 "-c", "user.email=test@example.com", *arguments)
            self.assertEqual(new_files.complaint(done), "")

        (self.root / "base/a.cc").write_text('#include "base/fresh.h"\n#include "library.h"\n')
        git("init")
        git("add", ".")
        git("commit", "-m", "first")
        self.assertTrue(is_checked("base/a.cc"))
        git("update-ref", "refs/remotes/origin/main", "HEAD")
        self.assertFalse(is_checked("base/a.cc"))
        self.assertTrue(is_checked("base/a.cc", everything="1"))
        (self.root / "base/untracked.cc").write_text(CPP)
        self.assertTrue(is_checked("base/untracked.cc"))
        (self.root / "base/fresh.h").write_text("// changed\n")
        self.assertTrue(is_checked("base/a.cc"))
        git("commit", "-am", "second")
        self.assertTrue(is_checked("base/a.cc"))

    def test_clang_tidy_remembers_a_file_that_includes_a_generated_header(self):
        (self.root / "proto").mkdir()
        (self.root / "proto/a.proto").write_text('syntax = "proto3"; message A { int32 b = 1; }')
        (self.root / "base/a.cc").write_text('#include "proto/a.pb.h"\n')
        with mock.patch.object(tidy.Tidy, "findings", return_value="") as findings:
            for _ in range(2):
                tidy.check(self.root, ["base/a.cc"], self.root / "cache")
        self.assertEqual(findings.call_count, 1)

    def test_go_vet_fails_for_a_file_that_it_might_leave_out(self):
        (self.root / "hidden.go").write_text("//go:build never\n\npackage p\n")
        self.assertIn("build constraint", new_files.go_vet(self.root, ["hidden.go"]))

    def test_go_vet_fails_also_in_a_second_checkout(self):
        second = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        shutil.copytree(self.root, second, dirs_exist_ok=True)
        for root in (self.root, second):
            self.assertIn("fresh.go:5", new_files.go_vet(root, ["fresh.go"]))

    def test_go_vet_fails_if_an_old_file_does_not_compile(self):
        (self.root / "stale.go").write_text("package p\n\nvar _ = undefined\n")
        self.assertIn("exit code", new_files.go_vet(self.root, ["fresh.go"]))

    def test_a_linter_that_is_missing_or_crashes_fails(self):
        tools = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (tools / "bin").mkdir()
        for needed in ("bash", "git", "g++"):  # the g++ of tools/setup/toolchain is a script
            (tools / "bin" / needed).symlink_to(shutil.which(needed))
        self.enterContext(mock.patch.dict(os.environ, PATH=str(tools / "bin")))
        # An empty cache, so that the result does not depend on earlier downloads.
        self.enterContext(mock.patch.object(new_files, "CACHE", tools / "cache"))
        for download in ("from_maven", "from_npm", "from_pypi"):
            self.enterContext(mock.patch.object(new_files, download, return_value=tools))
        missing = new_files.check(self.root, self.old)
        for name in ("clang-format-22", "clang-tidy-22", "go", "gofmt", "java", "node", "ruff",
                     "shellcheck"):
            (tools / "bin" / name).write_text("#!/bin/sh\nexit 3\n")
            (tools / "bin" / name).chmod(0o755)
        (tools / "mypy.py").write_text("raise SystemExit(3)\n")
        crashed = new_files.check(self.root, self.old)
        for linter in PLANTED.keys() - {"suffixes"}:
            self.assertTrue(missing[linter], linter)
            self.assertIn("exit code 3", crashed[linter], linter)


if __name__ == "__main__":
    unittest.main()
