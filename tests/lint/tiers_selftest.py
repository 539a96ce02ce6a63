#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that tiers.py finds each way in which a test can stop running."""

import tempfile
import unittest
from pathlib import Path

import tiers


def rule(name, tags, *arguments):
    def strings(values):
        return "".join(f'<string value="{value}"/>' for value in values)

    return (f'<rule name="{name}"><list name="tags">{strings(tags.split())}</list>'
            f'<list name="args">{strings(arguments)}</list></rule>')


GO_RULES = (rule("//:whole", "go_test", "whole", "--without=TestLeftOut")
            + rule("//:parts", "go_test", "parts", "a_test.go", "TestNamed"))


def check(files, rules):
    with tempfile.TemporaryDirectory() as root:
        for path, text in files.items():
            Path(root, path).parent.mkdir(parents=True, exist_ok=True)
            Path(root, path).write_text(text)
        return "\n".join(tiers.check(Path(root), files, tiers.targets_in(f"<q>{rules}</q>")))


def offences(path, name, more=""):
    source = f"package p\n\n// {name} is a test.\nfunc {name}(t *testing.T) {{\n}}\n{more}"
    return check({"parts/a_test.go": "", "parts/c_test.go": "func TestNamed(t *testing.T) {}",
                  path: source}, GO_RULES)


class TargetsTest(unittest.TestCase):
    def test_a_target_of_a_tier_passes(self):
        for tags in ("", "manual tier-all", "manual tier-release compat"):
            self.assertEqual(check({}, rule("//:a", tags)), "")

    def test_a_target_without_a_single_tier_fails(self):
        for tags in ("manual", "tier-all", "manual tier-all tier-release compat"):
            self.assertIn("no single tier", check({}, rule("//:a", tags)))

    def test_a_target_for_releases_needs_a_stage(self):
        target = rule("//:a", "manual tier-release")
        self.assertIn("no stage", check({"tests/release/a.sh": "test //:b"}, target))
        self.assertEqual(check({"tests/release/a.sh": "test //:a"}, target), "")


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

    def test_a_target_may_name_a_test_or_leave_it_out(self):
        self.assertEqual(offences("parts/b_test.go", "TestNamed"), "")
        self.assertIn("names TestNamed, but", check({"parts/a_test.go": ""}, GO_RULES))
        self.assertIn("no target runs TestLeftOut", offences("whole/a_test.go", "TestLeftOut"))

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
