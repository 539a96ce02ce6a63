#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the manual's versions, formats, commands and flags against the programs, and its index.

Run it in the root of the checkout.
"""

import argparse
import functools
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

INDEX = Path("docs/README.md")
UPGRADE = Path("docs/operations/upgrade.md")
# Its blocks are help texts, which datumctl_page.py checks.
GENERATED = Path("docs/datumctl.md")

BLOCK = re.compile(r"(?m)^ *```\w*\n((?s:.*?))^ *```|^\n((?: {4}.*\n)+)")
QUOTED = re.compile(r"""'[^']*'|"[^"]*"|`[^`]*`""")
END_OF_COMMAND = re.compile(r"[|;&)]| #| -- ")
DATUMCTL = re.compile(r"(?:^|[\s(/:])datumctl (?:-- )?")
# A line that has only flags shows flags of the server.
SERVER = re.compile(r"\bdatum-server |//server -- |^(?=--\w)")
FLAG = re.compile(r"--?[a-zA-Z][\w-]*")


@functools.cache
def output_of(*command: str) -> str:
    return subprocess.check_output(command, env={}, text=True)


def flags_in(help_text: str) -> dict[str, bool]:
    """Returns each flag, and whether it takes a value."""
    rows = re.findall(r"(?m)^  (-[\w,-]+)( [A-Z<])?", help_text)
    return {name: bool(value) for names, value in rows for name in names.split(",")}


def subcommands_in(help_text: str) -> set[str]:
    if not re.search(r"Usage:.*COMMAND\]?$", help_text, re.MULTILINE):
        return set()
    rows = re.findall(r"(?m)^  (\w[\w-]*(?:, [\w-]+)*)(?:  |$)", help_text)
    return {name for row in rows for name in row.split(", ")}


def unknown_word(program: str, arguments: str) -> str | None:
    """Returns the first flag or subcommand that the program's help lacks."""
    command = [program]
    flags: dict[str, bool] = {}
    words = iter(arguments.split())
    for word in words:
        help_text = output_of(*command, "--help")
        flags |= flags_in(help_text)
        if flag := FLAG.match(word):
            if flag[0] not in flags:
                return flag[0]
            if flags[flag[0]] and "=" not in word:
                next(words, None)
        elif subcommands := subcommands_in(help_text):
            if word not in subcommands:
                return word
            command.append(word)
    return None


def calls_in(page: Path, start: re.Pattern[str]) -> Iterator[str]:
    """Yields the arguments of each call in the page's code blocks."""
    for fenced, indented in BLOCK.findall(page.read_text(encoding="utf-8")):
        for line in (fenced or indented).replace("\\\n", " ").splitlines():
            for rest in start.split(QUOTED.sub("TEXT", line.strip()))[1:]:
                yield END_OF_COMMAND.split(rest)[0]


def call_problems(pages: list[Path], program: str, start: re.Pattern[str]) -> Iterator[str]:
    name = Path(program).name
    calls = [(page, call) for page in pages if page != GENERATED for call in calls_in(page, start)]
    if not calls:
        yield f"found no call of {name} in the manual"
    for page, call in calls:
        if word := unknown_word(program, call):
            yield f"{page}: {name} has no `{word}`: {call}"


def version_problems(server: str) -> Iterator[str]:
    stated = dict(re.findall(r"(.+): (.+)", output_of(server, "--version")))
    version, formats = stated["Datum Version"], stated["Formats"]
    newest = formats.split()[-1]
    text = UPGRADE.read_text(encoding="utf-8")
    for pattern, wanted in {
        r"opens formats \|\n.*\n(.*)": f"| {version} | {newest} | {formats} |",
        r"Cluster format raised to (\d+)": newest,
        r"[0-9a-f]+, n\d, (.*)": f"{version}, {newest}",
    }.items():
        found = re.findall(pattern, text)
        if set(found) != {wanted}:
            yield f"{UPGRADE}: has {found}, but the server's --version gives `{wanted}`"


def index_problems(pages: list[Path]) -> Iterator[str]:
    links = re.findall(r"\]\(([^)#]+)", INDEX.read_text(encoding="utf-8"))
    listed = {INDEX, *(INDEX.parent / link for link in links)}
    return (f"{INDEX}: add a link to {page}" for page in pages if page not in listed)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", help="the path of the server")
    parser.add_argument("datumctl", help="the path of datumctl")
    options = parser.parse_args()
    manual = sorted(INDEX.parent.rglob("*.md"))
    pages = [Path("README.md"), *manual]
    problems = [
        *version_problems(options.server),
        *call_problems(pages, options.server, SERVER),
        *call_problems(pages, options.datumctl, DATUMCTL),
        *index_problems(manual),
    ]
    print(*problems, f"{len(pages)} pages, {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
