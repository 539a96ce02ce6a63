# SPDX-License-Identifier: Apache-2.0
"""Finds the tests in Go source. It reads the text, so it also finds tests that go leaves out."""

import re

COMMENT_OR_LITERAL = re.compile(
    r"""//[^\n]*|/\*.*?\*/|`[^`]*`|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])+'""", re.DOTALL)
TEST = re.compile(r"^func ((?:Test|Fuzz|Example)(?![a-z])\w*)\((?![^)]*testing\.M\b)", re.MULTILINE)
SHAPED_LIKE_A_TEST = re.compile(r"^func (\w+)\(\s*\w*\s*\*?testing\.(?:TB?|F),?\s*\)\s*\{",
                                re.MULTILINE)


def code_of(text: str) -> str:
    return COMMENT_OR_LITERAL.sub(" ", text)


def tests_in(text: str) -> list[str]:
    return TEST.findall(code_of(text))


def lost_tests_in(text: str, package: list[str]) -> list[str]:
    """Returns the functions that look like tests, but that neither go nor the package calls."""
    code = "\n".join(map(code_of, package))
    tests = tests_in(text)
    # A variable with the same name is no use: only a call is, or the last argument of t.Run.
    use = r"(?<!func )(?<![\w.]){0}\(|\.Run\([^\n]*,\s*{0}\)"
    return [name for name in SHAPED_LIKE_A_TEST.findall(code_of(text))
            if name not in tests and not re.search(use.format(name), code)]
