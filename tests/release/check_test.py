#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the release check with small stages, in a repository of its own."""

import contextlib
import fcntl
import io
import tempfile
import unittest
from pathlib import Path

import check
from stages import Stage


def stage(name, script="true", **more):
    return Stage(name, "", f'echo {name} >>"$WORK/ran"; {script}', **more)


class CheckTest(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        check.git("init")
        self.commit("a.cc")

    def commit(self, name):
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).touch()
        check.git("add", name)
        check.git("-c", "user.name=test", "-c", "user.email=test@localhost", "commit",
                  "--no-gpg-sign", "-m", name)

    def check(self, stages, *arguments):
        """Returns the exit code, and the stages that have run."""
        (self.work / "ran").write_text("")
        with contextlib.redirect_stdout(io.StringIO()) as output:
            code = check.main(stages, [f"--work={self.work}", *arguments])
        self.output = output.getvalue()
        return code, "".join((self.work / "ran").read_text().split())

    def test_a_second_run_repeats_only_what_has_failed(self):
        stages = [stage("a"), stage("b", 'test -e "$WORK/mended" | cat; true'), stage("c")]
        self.assertEqual(self.check(stages), (1, "abc"))
        self.assertRegex(self.output, r"\na +passed.*\nb +FAILED.*\nc +passed")
        (self.work / "mended").touch()
        self.assertEqual(self.check(stages), (0, "b"))
        self.assertEqual(self.check(stages, "c"), (0, "c"))

    def test_a_commit_outdates_the_stages_that_read_its_files(self):
        stages = [stage("a", uses_go=True), stage("b", reads=("README.md", "tests/b/"))]
        self.check(stages)
        for path, again in {"README.md": "b", "tests/b/x": "b", "tests/c/x": "",
                            "tests/go/x.go": "a", "tests/go/x_test.go": ""}.items():
            self.commit(path)
            self.assertEqual(self.check(stages), (0, again), path)
        self.commit("b.cc")
        self.assertEqual(self.check(stages, "--table"), (1, ""))
        self.assertEqual(self.check(stages), (0, "ab"))

    def test_a_stage_runs_after_the_one_that_it_needs(self):
        later = stage("b", needs="a")
        self.assertEqual(self.check([stage("a", "false"), later]), (1, "a"))
        self.assertEqual(self.check([stage("a"), later], "b"), (0, "ab"))

    def test_changed_files_never_pass(self):
        self.assertEqual(self.check([stage("a", "echo >a.cc")]), (1, "a"))
        with self.assertRaises(SystemExit), contextlib.redirect_stderr(io.StringIO()):
            self.check([stage("a")])

    def test_two_checks_do_not_use_the_same_files(self):
        stages = [stage("a"), stage("b", needs="a"), stage("c")]
        self.check(stages)
        fcntl.flock(self.enterContext((self.work / "a.lock").open()), fcntl.LOCK_EX)
        self.assertEqual(self.check(stages, "c"), (0, "c"))
        self.assertRaisesRegex(SystemExit, "another release-check", self.check, stages, "b")

    def test_a_stage_that_hangs_is_stopped(self):
        self.assertEqual(self.check([Stage("a", "", "exec sleep 100", minutes_max=0)])[0], 1)
        self.assertIn("TIMEOUT", self.output)


if __name__ == "__main__":
    unittest.main()
