# SPDX-License-Identifier: Apache-2.0
"""Checks with a real Go package that run_go_tests.py fails where `go test` would pass."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import run_go_tests

HEAD = 'package p\nimport "testing"\n'
FILES = {
    "go.mod": "module planted\ngo 1.27\n",
    "good_test.go": HEAD + 'func TestGood(t *testing.T) { t.Run("part", func(*testing.T) {}) }',
    "bad_test.go": HEAD + "func TestGoodNot(t *testing.T) { t.Fail() }",
    "empty_test.go": HEAD + "func testRenamed(t *testing.T) {}",
    "excluded_test.go": "//go:build never\n\n" + HEAD + "func TestExcluded(t *testing.T) {}",
    "skip_test.go": HEAD + "func TestSkip(t *testing.T) { t.Skip() }",
    "part_test.go": HEAD + 'func TestPart(t *testing.T) { t.Run("x", (*testing.T).SkipNow) }',
    "root_test.go": HEAD + """func TestRoot(t *testing.T) {
        t.Skip("TestRoot is left out: it needs root, because it mounts") }""",
}


class RunTestsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.package = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for name, text in FILES.items():
            (cls.package / name).write_text(text)
        subprocess.run(["go", "test", "-c", "-vet=off", "-o", "tests"], cwd=cls.package, check=True)

    def expect(self, passes, text, *arguments, allow="", prefix=()):
        done = subprocess.run(
            [*prefix, sys.executable, "-B", Path(__file__).with_name("run_go_tests.py"),
             self.package / "tests", self.package, *arguments],
            env={**os.environ, "DATUM_ALLOW_SKIPS": allow},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(done.returncode == 0, passes, done.stdout)
        self.assertIn(text, done.stdout)

    def test_only_the_named_files_run(self):
        self.expect(True, "--- PASS: TestGood ", "good_test.go")

    def test_all_files_run_by_default(self):
        self.expect(False, "TestGoodNot has failed")

    def test_no_test_fails(self):
        self.expect(False, "there is no test to run", "empty_test.go")

    def test_a_missing_file_fails(self):
        self.expect(False, "gone_test.go", "good_test.go", "gone_test.go")

    def test_a_test_that_go_leaves_out_fails(self):
        self.expect(False, "^TestExcluded$ has run", "good_test.go", "excluded_test.go")

    def test_a_skip_fails_unless_it_is_allowed(self):
        self.expect(False, "TestSkip was skipped", "skip_test.go")
        self.expect(False, "TestPart/x was skipped", "part_test.go")
        self.expect(True, "--- SKIP: TestSkip", "skip_test.go", allow="1")

    def test_only_others_than_root_may_leave_out_what_needs_root(self):
        prefix = []
        if run_go_tests.is_root():
            self.expect(False, "TestRoot was skipped", "root_test.go")
            prefix = ["setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin"]
        self.expect(True, "\nLEFT OUT: TestRoot: it needs root, because it mounts\n",
                    "root_test.go", prefix=prefix)
        self.expect(False, "TestSkip was skipped", "root_test.go", "skip_test.go", prefix=prefix)

    def test_root_of_a_container_is_not_root(self):
        for root, user, capabilities, users in [(True, 0, "1ffffffffff", "0 0 4294967295"),
                                                (False, 9, "1ffffffffff", "0 0 4294967295"),
                                                (False, 0, "000a80425fb", "0 0 4294967295"),
                                                (False, 0, "1ffffffffff", "0 1000 1")]:
            (self.package / "status").write_text(f"Uid:\t{user} {user}\nCapEff:\t{capabilities}\n")
            (self.package / "uid_map").write_text(users)
            self.assertEqual(run_go_tests.is_root(self.package), root)

    def test_each_alternative_must_match(self):
        self.expect(True, "--- PASS: TestGood/part", "--run", "Good$/part")
        self.expect(False, "no test that matches Gone", "--run", "Good$|Gone")
        self.expect(False, "no test that matches Good$/gone", "--run", "Good$/gone")
        self.expect(False, "each alternative", "--run", "Test(Good$|Gone)")


if __name__ == "__main__":
    unittest.main()
