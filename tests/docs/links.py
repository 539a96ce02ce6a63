#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the references in all Markdown files of the checkout that contains this file.

* A relative link must name a file or folder, and its anchor a heading of that file.
* A path in backticks that begins with a top folder of the checkout must exist. It may have
  wildcards, and may leave out the suffix: `store/log/raft_log` stands for the .h and the .cc file.
* A Go or C++ test that a page cites as proof must exist.

Fenced code blocks are not checked.
"""

import fnmatch
import os
import posixpath
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path, PurePosixPath
from urllib.parse import unquote

FENCED = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
CODE = re.compile(r"`([^`]+)`")
INLINE_LINK = re.compile(r"\]\(\s*<?([^)>\s]+)")
LINK_DEFINITION = re.compile(r"^\[[^\]]+\]: +<?([^>\s]+)", re.MULTILINE)
HEADING = re.compile(r"^#{1,6} +(.+)$", re.MULTILINE)
URL = re.compile(r"[a-z][a-z0-9+.-]*:")
# The first word of a command, a path, or the package of a Bazel label.
PATH = re.compile(r"(?://)?([\w.-]+/[\w./*-]*)")
CITED_TEST = re.compile(r"\bTest[A-Z][\w*]+|\b([A-Z]\w+)\.[A-Z][\w*]+")
DEFINED_TEST = re.compile(r"^(?:func (Test\w+)\(|TEST(?:_[FP])?\((\w+),\s*(\w+)\))", re.MULTILINE)
# These list the tests of etcd.
FOREIGN_TESTS = ("tests/etcd_suite/common.md", "tests/etcd_suite/e2e.md")


def blank(pattern: re.Pattern[str], text: str) -> str:
    """Replaces the matches by spaces, so that all positions stay the same."""
    return pattern.sub(lambda match: re.sub(r"[^\n]", " ", match[0]), text)


def anchors_of(text: str) -> set[str]:
    """The anchors that GitHub gives to the headings."""
    seen: Counter[str] = Counter()
    anchors = set()
    for heading in HEADING.findall(blank(FENCED, text)):
        words = re.sub(r"\]\([^)]*\)", "", heading).strip().lower()
        anchor = re.sub(r"[^\w -]", "", words).replace(" ", "-")
        anchors.add(f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
        seen[anchor] += 1
    return anchors


class Checkout:
    def __init__(self, files: Iterable[str], pages: dict[str, str], test_source: str) -> None:
        paths = [PurePosixPath(file) for file in files]
        self.pages = pages
        self.tests = {".".join(filter(None, name)) for name in DEFINED_TEST.findall(test_source)}
        self.folders = {str(folder) for path in paths for folder in path.parents}
        self.paths = self.folders | {str(path) for path in paths}
        self.names = self.paths | {str(path.with_suffix("")) for path in paths}

    def link_problem(self, page: str, link: str) -> str | None:
        if URL.match(link):
            return None
        file, _, anchor = unquote(link).partition("#")
        target = posixpath.normpath(posixpath.join(posixpath.dirname(page), file)) if file else page
        if target not in self.paths:
            return f"the link {link} leads to no file"
        if anchor and target in self.pages and anchor not in anchors_of(self.pages[target]):
            return f"{target} has no heading #{anchor}"
        return None

    def path_problem(self, code: str) -> str | None:
        found = PATH.match(code.removeprefix("./"))
        if not found or found[1].split("/")[0] not in self.folders - {"."}:
            return None
        path = found[1].removesuffix("...").rstrip("/")
        return None if fnmatch.filter(self.names, path) else f"there is no {path}"

    def test_problem(self, cited: re.Match[str]) -> str | None:
        suite = cited[1]
        if suite and not suite.endswith("Test") and not fnmatch.filter(self.tests, f"{suite}.*"):
            return None  # a method, such as Maintenance.Snapshot
        return None if fnmatch.filter(self.tests, cited[0]) else f"there is no test {cited[0]}"

    def problems(self) -> Iterator[str]:
        for page, whole in sorted(self.pages.items()):
            text = blank(FENCED, whole)
            prose = blank(CODE, text)
            links = [*INLINE_LINK.finditer(prose), *LINK_DEFINITION.finditer(prose)]
            found = [(link.start(), self.link_problem(page, link[1])) for link in links]
            found += [(code.start(), self.path_problem(code[1])) for code in CODE.finditer(text)]
            if page not in FOREIGN_TESTS:
                found += [(test.start(), self.test_problem(test))
                          for test in CITED_TEST.finditer(text)]
            for position, problem in found:
                if problem:
                    line = text.count("\n", 0, position) + 1
                    yield f"{page}:{line}: {problem}"


def read_checkout(root: Path) -> Checkout:
    """Reads the files that git would commit, or all files if this is no repository."""
    if (root / ".git").exists():
        listed = subprocess.check_output(
            ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
            cwd=root,
            text=True,
        ).split("\0")
    else:
        listed = [
            os.path.relpath(os.path.join(folder, name), root)
            for folder, _, names in os.walk(root)
            for name in names
        ]
    files = [file for file in listed if (root / file).is_file()]
    pages = [file for file in files if file.endswith(".md") and not file.startswith("third_party/")]
    texts = {file: (root / file).read_text(encoding="utf-8")
             for file in files if file in pages or file.endswith(("_test.go", "_test.cc"))}
    test_source = "\n".join(text for file, text in texts.items() if file not in pages)
    return Checkout(files, {page: texts[page] for page in pages}, test_source)


def main() -> int:
    # Under Bazel, this file is a link into the checkout.
    checkout = read_checkout(Path(__file__).resolve().parents[2])
    if "README.md" not in checkout.pages:
        sys.exit("found no README.md, so this is not the checkout")
    problems = list(checkout.problems())
    print(*problems, f"{len(checkout.pages)} pages, {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
