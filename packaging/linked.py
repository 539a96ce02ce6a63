# SPDX-License-Identifier: Apache-2.0
"""Finds the code of other projects that a program loads or contains."""

import re
import sys
from collections.abc import Iterable
from functools import cache
from pathlib import Path

import files


def loader(program: Path) -> Path:
    headers = files.output_of("readelf", "--program-headers", program)
    (path,) = re.findall(r"interpreter: (.+)\]", headers)
    return Path(path)


def shared_libraries(programs: Iterable[Path]) -> set[Path]:
    """Also those that the libraries load. Each path ends in the name that the loader looks for."""
    listed = files.output_of("ldd", *programs)
    if missing := re.findall(r"(\S+) => not found", listed):
        sys.exit(f"these libraries are not installed: {' '.join(missing)}")
    return {Path(path) for path in re.findall(r"=> (/.+) \(0x", listed)}


def is_runtime(library: Path) -> bool:
    """Whether it belongs to the compiler, which is newer than that of most systems."""
    return library.name.startswith(("libstdc++.so", "libgcc_s.so"))


def static_libraries(program: Path) -> set[Path]:
    """Reads the linker's command line, which Bazel keeps beside the program."""
    found = set()
    for argument in Path(f"{program}-2.params").read_text().splitlines():
        if argument.startswith("-l:"):
            found.add(library_file(argument[3:]))
        elif argument.startswith("-l") and not library_file(f"lib{argument[2:]}.so").is_absolute():
            found.add(library_file(f"lib{argument[2:]}.a"))
    return found


@cache
def library_file(name: str) -> Path:
    """Returns the bare name if the linker has no such file."""
    return Path(files.output_of("gcc", f"-print-file-name={name}").strip())


@cache
def headers(program: Path) -> set[Path]:
    """The system's headers that the debug information names. Some libraries have only headers."""
    names = re.findall(r"(?m)^ +\[ *[0-9a-f]+\] +(\S+)$",
                       files.output_of("readelf", "--string-dump=.debug_line_str", program))
    folders = [Path(name) for name in names if name.startswith("/usr/include")]
    # The section lists folders and file names apart, so this may find a header too many.
    used = set(names)
    found = {path for folder in folders if folder.is_dir() for path in folder.iterdir()
             if path.name in used and path.is_file()}
    if not found:
        sys.exit(f"{program} has no debug information, which the list of licences needs")
    return found


def compiled_in(programs: Iterable[Path]) -> set[Path]:
    return {path for program in programs for path in static_libraries(program) | headers(program)}
