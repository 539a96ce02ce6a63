#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs bazelw with stand-ins for dpkg, apt and Bazel, which only print their names."""

import subprocess
import tempfile
import unittest
from pathlib import Path

BAZELW = Path(__file__).resolve().parents[2] / "bazelw"
DEBIAN_12 = 'VERSION_ID="12"\nID=debian\n'


class BazelwTest(unittest.TestCase):
    def bazelw(self, os_release: str | None, installed: bool) -> subprocess.CompletedProcess[str]:
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        scripts = {"dpkg-query": "echo installed" if installed else "exit 1", "sudo": '"$@"',
                   "apt-get": "echo apt-get $1", "bazel": "echo bazel $1"}
        for name, script in scripts.items():
            (work / name).write_text(f"#!/bin/sh\n{script}\n")
            (work / name).chmod(0o755)
        if os_release:
            (work / "os-release").write_text(os_release)
        return subprocess.run(
            [BAZELW, "build"], capture_output=True, text=True, check=False,
            env={"PATH": f"{work}:/usr/bin:/bin", "DATUM_OS_RELEASE": f"{work}/os-release"})

    def test_debian_12_installs_what_is_missing(self) -> None:
        done = self.bazelw(DEBIAN_12, installed=False)
        self.assertIn("apt-get install", done.stderr)
        self.assertEqual(done.stdout, "apt-get update\nbazel build\n")

    def test_another_system_learns_how_to_build(self) -> None:
        for system in ('ID=ubuntu\nID_LIKE=debian\nVERSION_ID="24.04"\n',
                       DEBIAN_12.replace("12", "13"), None):
            with self.subTest(system):
                done = self.bazelw(system, installed=False)
                self.assertEqual((done.returncode, done.stdout), (1, ""))
                self.assertIn("builds on Debian 12", done.stderr)
                self.assertIn("debian:12 tools/dev package", done.stderr)

    def test_another_system_that_lacks_nothing_builds(self) -> None:
        done = self.bazelw("ID=ubuntu\n", installed=True)
        self.assertEqual((done.stdout, done.stderr), ("bazel build\n", ""))


if __name__ == "__main__":
    unittest.main()
