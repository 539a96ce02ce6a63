#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Packaging stops at a library whose licence is not reviewed."""

import sys
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "packaging"))

import licences
import linked


class LicencesTest(unittest.TestCase):
    def write(self, *bundled):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        licences.write(SimpleNamespace(console_licences=Path(__file__)), bundled, directory)
        return (directory / "BUNDLED").read_text()

    def test_reviewed_libraries_pass(self):
        listed = self.write(linked.library_file("libre2.so"), linked.library_file("libstdc++.so"),
                            Path("/usr/include/CLI/CLI.hpp"),
                            Path("/usr/include/boost/version.hpp"))
        self.assertRegex(listed, r"\nlibcli11-dev +cli11=\d")
        self.assertRegex(listed, r"libgcc_s are those of GCC \d")

    def test_another_library_fails(self):
        # Each Debian has this library, which is under the GPL.
        with self.assertRaisesRegex(SystemExit, "not reviewed: apt[.]"):
            self.write(linked.library_file("libre2.so"), *Path("/usr/lib").glob("*/libapt-pkg.so*"))


if __name__ == "__main__":
    unittest.main()
