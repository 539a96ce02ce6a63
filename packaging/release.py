# SPDX-License-Identifier: Apache-2.0
"""The programs that go into the packages, with their versions."""

import re
import sys
from dataclasses import dataclass
from pathlib import Path

import files

ELF_MACHINES = {62: "amd64", 183: "arm64"}


def architecture_of(program: Path) -> str:
    with program.open("rb") as opened:
        machine = int.from_bytes(opened.read(20)[18:], "little")
    if machine not in ELF_MACHINES:
        sys.exit(f"{program} is neither for x86-64 nor for arm64")
    return ELF_MACHINES[machine]


@dataclass(frozen=True)
class Release:
    programs: dict[str, Path]  # Bazel's outputs, by their installed names
    console_licences: Path
    version: str
    api_version: str
    commit: str
    architecture: str  # as Debian and OCI both name it
    quick: bool

    @staticmethod
    def of(server: Path, datumctl: Path, console_licences: Path, quick: bool) -> Release:
        programs = {"datum-server": server.resolve(), "datumctl": datumctl.resolve()}
        said = files.output_of(programs["datum-server"], "--version")
        facts = dict(re.findall(r"(?m)^(.+): (.+)$", said))
        return Release(programs, console_licences.resolve(), facts["Datum Version"],
                       facts["etcd Version"], facts["Git SHA"], architecture_of(server), quick)

    def install_programs(self, directory: Path) -> list[Path]:
        """Keeps the symbols, because the stack trace of a crash needs them."""
        for name, program in self.programs.items():
            files.copy(program, directory / name, 0o755)
            files.output_of("strip", "--strip-debug", directory / name)
        return [directory / name for name in self.programs]
