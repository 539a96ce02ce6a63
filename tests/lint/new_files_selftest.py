# SPDX-License-Identifier: Apache-2.0
"""Checks that each linter of new_files.py finds a planted offence, but not in an old file."""

import shutil
import tempfile
import unittest
from pathlib import Path

import new_files

CPP = "int*  Nothing() { return 0; }\n"
GO = 'package p\n\nimport "fmt"\n\nfunc  init() { fmt.Printf("%d", "text") }\n'
SHELL = "#!/bin/sh\necho $1\n"
PLANTED = {
    "clang_format": ["base/{}.cc", "base/{}.h"],
    "clang_tidy": ["base/{}.cc", "base/{}.h", "base/{}_alone.h"],
    "go_vet": ["{}.go"],
    "gofmt": ["{}.go"],
    "ruff": ["{}.py"],
    "shellcheck": ["{}.sh", "{}_script"],
}


def plant(root, name):
    files = {
        f"base/{name}.cc": '#include "base/fresh.h"\n#include "base/stale.h"\n' + CPP,
        f"base/{name}.h": CPP.replace("Nothing", name),
        f"base/{name}_alone.h": CPP,
        f"{name}.go": GO,
        f"{name}.py": "import os\n",
        f"{name}.sh": SHELL,
        f"{name}_script": SHELL,
    }
    for path, text in files.items():
        (root / path).write_text(text)
    return set(files)


class NewFilesTest(unittest.TestCase):
    def test_only_new_files_are_reported(self):
        with tempfile.TemporaryDirectory() as directory:
            root = Path(directory)
            (root / "base").mkdir()
            (root / "go.mod").write_text("module planted\n\ngo 1.26\n")
            for name in (".clang-format", ".clang-tidy"):
                shutil.copy(Path(__file__).resolve().parents[2] / name, root)
            plant(root, "fresh")
            outputs = new_files.check(root, plant(root, "stale"))
        self.assertEqual(outputs.keys(), PLANTED.keys())
        for linter, paths in PLANTED.items():
            for path in paths:
                self.assertRegex(outputs[linter], path.format("fresh") + r"(:\d| line|\.orig)")
            self.assertNotRegex(outputs[linter], r"stale\S*(:\d| line|\.orig)")


if __name__ == "__main__":
    unittest.main()
