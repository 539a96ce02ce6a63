#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes the reference of datumctl from its help, or checks that the page is current."""

import argparse
import difflib
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

PAGE = Path("docs/datumctl.md")
REGENERATE = "./bazelw run //tests/docs:write_datumctl_page"
HEAD = f"""# datumctl

This page is generated from `datumctl --help` by `{REGENERATE}`.
[Clients](clients.md#datumctl) has examples, and lists what `etcdctl` has and `datumctl` lacks.
"""

SUBCOMMANDS = re.compile(r"^Subcommands:\n(?: .*\n)+", re.MULTILINE)
HELP_FLAG = re.compile(r"^  -h,--help .*\n", re.MULTILINE)


def help_of(program: str, command: list[str]) -> str:
    # The environment is empty, so that the page is the same on each machine.
    return subprocess.run(
        [program, *command, "--help"], env={}, stdout=subprocess.PIPE, text=True, check=True
    ).stdout


def subcommands(text: str) -> list[str]:
    found = SUBCOMMANDS.search(text)
    return re.findall(r"^  ([\w-]+)", found[0], re.MULTILINE) if found else []


def section(title: str, text: str) -> str:
    summary, details = text.split("\n", 1)
    details = HELP_FLAG.sub("", details).replace("Options:\n\n", "")
    details = "\n".join(line.rstrip() for line in details.strip().splitlines())
    return f"{title}\n\n{summary.rstrip('.')}.\n\n```\n{details}\n```\n"


def sections(program: str, command: list[str], footer: str) -> Iterator[str]:
    text = help_of(program, command)
    title = "#" * (len(command) + 1) + " " + " ".join(command)
    # The sections of the subcommands repeat their list.
    yield section(title, SUBCOMMANDS.sub("", text.replace(footer, "")))
    for name in subcommands(text):
        yield from sections(program, [*command, name], footer)


def page_of(program: str) -> str:
    text = help_of(program, [])
    names = subcommands(text)
    if not names:
        sys.exit(f"found no commands in the help of {program}")
    # The help of each command ends with the same paragraph. The page has it once.
    footer = text.strip().rsplit("\n\n", 1)[1]
    parts = [HEAD, section("## Commands and global flags", text)]
    for name in names:
        parts += sections(program, [name], footer)
    return "\n".join(parts)


def words(page: str) -> list[str]:
    """CLI11 2.1 prints a default as TEXT=x, and 2.4 as TEXT [x]. That also moves line breaks."""
    return re.sub(r"\s+\[(\S+)\]", r"=\1", page).split()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("datumctl", help="the path of the program")
    parser.add_argument("--write", action="store_true", help=f"write {PAGE}")
    options = parser.parse_args()
    wanted = page_of(os.path.abspath(options.datumctl))
    if options.write:
        checkout = Path(os.environ.get("BUILD_WORKSPACE_DIRECTORY", "."))
        (checkout / PAGE).write_text(wanted, encoding="utf-8")
        return 0
    found = PAGE.read_text(encoding="utf-8")
    if words(found) == words(wanted):
        return 0
    sys.stdout.writelines(
        difflib.unified_diff(found.splitlines(True), wanted.splitlines(True), str(PAGE), "--help")
    )
    print(f"\n{PAGE} differs from the help of datumctl. Run: {REGENERATE}")
    return 1


if __name__ == "__main__":
    sys.exit(main())
