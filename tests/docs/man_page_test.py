#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The man page of datumctl has the commands of the manual."""

import re
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "packaging"))

import man_pages


class ManPageTest(unittest.TestCase):
    def test_each_command_has_a_section(self):
        page = "".join(man_pages.command_sections(Path("client/ctl/datumctl").resolve(), []))
        found = re.findall(r"(?m)^\.SS &datumctl (.+)", page.replace("\\", ""))
        wanted = re.findall(r"(?m)^##+ ([a-z].*)", Path("docs/datumctl.md").read_text())
        self.assertIn("snapshot restore", found)
        self.assertEqual(found, wanted)


if __name__ == "__main__":
    unittest.main()
