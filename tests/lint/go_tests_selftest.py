# SPDX-License-Identifier: Apache-2.0
"""Checks that go_tests.py finds each way in which a Go test can stop running."""

import unittest
from pathlib import Path

import go_tests

TARGETS = """<query>
  <rule><list name="args"><string value="whole"/></list></rule>
  <rule><list name="args"><string value="parts"/><string value="a_test.go"/></list></rule>
</query>"""


def offences(path, name, more=""):
    source = f"package p\n\n// {name} is a test.\nfunc {name}(t *testing.T) {{\n}}\n{more}"
    return "\n".join(go_tests.check({Path(path): source}, go_tests.run_by(TARGETS)))


class GoTestsTest(unittest.TestCase):
    def test_tests_that_run_pass(self):
        self.assertEqual(offences("whole/b_test.go", "TestFoo"), "")
        self.assertEqual(offences("parts/a_test.go", "TestFoo"), "")

    def test_a_function_that_a_test_calls_passes(self):
        caller = 'func TestFoo(t *testing.T) { t.Run("x", part) }\n'
        self.assertEqual(offences("whole/a_test.go", "part", caller), "")

    def test_a_file_without_a_target_fails(self):
        for path in ("parts/b_test.go", "other/a_test.go", "whole/below/a_test.go"):
            self.assertIn("no target runs TestFoo", offences(path, "TestFoo"))

    def test_a_renamed_test_fails(self):
        for name in ("testFoo", "XTestFoo", "Testfoo", "_TestFoo", "Foo", "BenchmarkFoo"):
            self.assertIn(f"nothing calls {name}", offences("whole/a_test.go", name))

    def test_a_renamed_test_fails_although_a_comment_or_string_names_it(self):
        self.assertIn("testFoo", offences("whole/a_test.go", "testFoo", "// testFoo\n"))
        self.assertIn("testFoo", offences("whole/a_test.go", "testFoo", 'var _ = "testFoo"\n'))

    def test_a_renamed_test_fails_although_a_variable_has_its_name(self):
        other = "func TestBar(t *testing.T) { cluster, _ := start(); use(t, cluster) }\n"
        for name in ("cluster", "_"):
            self.assertIn(f"nothing calls {name}", offences("whole/a_test.go", name, other))

    def test_a_renamed_file_fails(self):
        self.assertIn("must end in _test.go", offences("whole/a_tests.go", "TestFoo"))


if __name__ == "__main__":
    unittest.main()
