# SPDX-License-Identifier: Apache-2.0
"""Makes the man pages from the programs' help."""

import re
from collections.abc import Iterator
from pathlib import Path

import files
from release import Release

SUBCOMMANDS = re.compile(r"(?m)^Subcommands:\n((?: .*\n)+)")
SERVER_END = """\
.SH FILES
.TP
/etc/datum/datum.yaml
The settings of datum.service, which the Debian package installs.
.TP
/var/lib/datum
The data directory in these settings.
.TP
/usr/share/datum/from\\-etcd.conf
A drop-in that starts the service with the settings and the data of Debian's etcd\\-server.
.SH SEE ALSO
.BR datumctl (1)
"""


def escaped(line: str) -> str:
    # A line that begins with a dot or a quote would be a command.
    return "\\&" + line.replace("\\", "\\e").replace("-", "\\-").rstrip() + "\n"


def head(name: str, section: int, summary: str, release: Release) -> str:
    return (f'.TH {name.upper()} {section} "" "Datum {release.version}" "Datum manual"\n'
            f".nh\n.ad l\n.SH NAME\n{name} \\- {summary}\n")


def server_lines(text: str) -> Iterator[str]:
    for line in text.splitlines():
        if not line:
            yield ".PP\n"
        elif re.fullmatch(r"\S.*:", line):
            yield ".SS " + escaped(line[:-1])
        elif line.startswith("  --"):
            yield ".TP\n.B " + escaped(line.strip())
        else:
            yield escaped(line.strip())


def command_sections(program: Path, command: list[str], footer: str = "") -> Iterator[str]:
    text = files.output_of(program, *command, "--help")
    yield ".SS " + escaped(" ".join(["datumctl", *command]))
    yield ".nf\n" + "".join(map(escaped, text.removesuffix(footer).strip().splitlines())) + ".fi\n"
    # The help of each command ends with the same paragraph. The page has it once.
    footer = footer or text.rstrip().rsplit("\n\n", 1)[1] + text[len(text.rstrip()):]
    for listed in SUBCOMMANDS.findall(text):
        for name in re.findall(r"(?m)^  ([\w-]+)", listed):
            yield from command_sections(program, [*command, name], footer)


def pages(release: Release) -> dict[str, str]:
    """The text of each page, by its path below share/man."""
    server = server_lines(files.output_of(release.programs["datum-server"], "--help"))
    commands = command_sections(release.programs["datumctl"], [])
    return {
        "man8/datum-server.8":
            head("datum-server", 8, "a member of a replicated key-value store", release)
            + ".SH DESCRIPTION\n" + "".join(server) + SERVER_END,
        "man1/datumctl.1":
            head("datumctl", 1, "read, write and operate a Datum or etcd cluster", release)
            + ".SH COMMANDS\n" + "".join(commands) + ".SH SEE ALSO\n.BR datum\\-server (8)\n",
    }
