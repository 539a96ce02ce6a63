# SPDX-License-Identifier: Apache-2.0
"""Finds Go tests that no target runs.

  go_tests.py ROOT TARGETS   TARGETS is Bazel's XML of the go_test targets; exit code 1 for offences

run_go_tests.py checks the other half: that each test in the files of a target has run.
"""

import sys
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

import go_source
import lint

# These tests need a build of an older commit. `tools/dev upgrade` runs them.
WITHOUT_A_TARGET = {"tests/go/upgrade"}


def run_by(targets: str) -> set[str]:
    """Returns the files that the targets run, and the packages that they run whole."""
    paths = set()
    for arguments in ElementTree.fromstring(targets).iterfind("rule/list[@name='args']"):
        package, *files = (argument.attrib["value"] for argument in arguments)
        paths |= {f"{package}/{file}" for file in files} or {package}
    return paths


def check(sources: dict[Path, str], run: set[str]) -> Iterator[str]:
    for path, text in sorted(sources.items()):
        package = [other for where, other in sources.items() if where.parent == path.parent]
        for name in go_source.lost_tests_in(text, package):
            yield f"{path}: nothing calls {name}; if it is a test, name it Test and a capital"
        for name in go_source.tests_in(text):
            if not path.name.endswith("_test.go"):
                yield f"{path}: go does not run {name}; the name of the file must end in _test.go"
            elif not {str(path), str(path.parent)} & run:
                yield (f"{path}: no target runs {name}; add the file or its package to a go_test "
                       "that GO_TARGETS in tests/lint/BUILD.bazel includes")


def main() -> int:
    root = Path(sys.argv[1])
    sources = {Path(path): (root / path).read_text()
               for path in lint.files_of(str(root)) if path.endswith(".go")}
    offences = list(check(sources, run_by(Path(sys.argv[2]).read_text()) | WITHOUT_A_TARGET))
    tests = sum(len(go_source.tests_in(text)) for text in sources.values())
    print(*offences, f"go_tests: {tests} tests, {len(offences)} offences", sep="\n")
    return 1 if offences or not tests else 0


if __name__ == "__main__":
    sys.exit(main())
