# SPDX-License-Identifier: Apache-2.0
"""Finds the tests in Go source. It reads the text, so it also finds tests that go leaves out."""

import re
from pathlib import Path

COMMENT_OR_LITERAL = re.compile(
    r"""//[^\n]*|/\*.*?\*/|`[^`]*`|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])+'""", re.DOTALL)
TEST = re.compile(r"^func ((?:Test|Fuzz|Example)(?![a-z])\w*)\((?![^)]*testing\.M\b)", re.MULTILINE)
SHAPED_LIKE_A_TEST = re.compile(r"^func (\w+)\(\s*\w*\s*\*?testing\.(?:TB?|F),?\s*\)\s*\{",
                                re.MULTILINE)


def code_of(text: str) -> str:
    return COMMENT_OR_LITERAL.sub(" ", text)


def tests_in(text: str) -> list[str]:
    return TEST.findall(code_of(text))


def chosen_tests(package: Path, parts: list[str], without: list[str]) -> list[str]:
    """A part is a file of the package, or the name of a test. No parts stand for all files."""
    def tests_of(some: list[str]) -> list[str]:
        return [test for part in some for test in
                (tests_in((package / part).read_text()) if part.endswith(".go") else [part])]

    files = sorted(file.name for file in package.glob("*_test.go"))
    left_out = tests_of(without)
    return [test for test in tests_of(parts or files) if test not in left_out]


def lost_tests_in(text: str, package: list[str]) -> list[str]:
    """Returns the functions that look like tests, but that neither go nor the package calls."""
    code = "\n".join(map(code_of, package))
    tests = tests_in(text)
    # A variable with the same name is no use: only a call is, or the last argument of t.Run.
    use = r"(?<!func )(?<![\w.]){0}\(|\.Run\([^\n]*,\s*{0}\)"
    return [name for name in SHAPED_LIKE_A_TEST.findall(code_of(text))
            if name not in tests and not re.search(use.format(name), code)]
