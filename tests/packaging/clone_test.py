# SPDX-License-Identifier: Apache-2.0
"""The build from a clone, which has only the committed files."""

import unittest

import places
from manual import INSTALL
from processes import BASH, run


class CloneTest(unittest.TestCase):
    def test_build_from_a_git_url(self) -> None:
        work = places.temporary(self)
        # --batch leaves no Bazel server behind.
        startup = f"DATUM_BAZEL_STARTUP=--batch --output_base={work}/bazel"
        run("git", "clone", "--depth=1", f"file://{places.CHECKOUT}", work / "clone")
        said = run("env", startup, *BASH, INSTALL.commands("Build the packages"),
                   directory=work / "clone", seconds=3600)
        self.assertEqual(said.count(": OK\n"), 4)
        self.assertEqual(run("git", "status", "--porcelain", directory=work / "clone"), "")
        (archive,) = work.glob("clone/dist/*.tar.gz")
        run("tar", "-xzf", archive, "--strip-components=1", "-C", work)
        commit = run("git", "rev-parse", "--short=12", "HEAD", directory=places.CHECKOUT)
        self.assertIn(f"Git SHA: {commit}", run(work / "bin/datum-server", "--version"))
