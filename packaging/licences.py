# SPDX-License-Identifier: Apache-2.0
"""Collects the licences of bundled files from the Debian packages that the files belong to."""

import re
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

import files
import linked
from release import Release

# The name and version of each package's source package.
Sources = dict[str, tuple[str, str]]

COMMON = Path("/usr/share/common-licenses")
REVIEWED = files.PACKAGING / "reviewed_licences.txt"
INTRODUCTION = """\
Datum has the licence in LICENSE. This package also has code of the system packages below.
PACKAGE.copyright has the authors and the licence of each. The licences to which these files refer
are in common-licenses/. console.txt has the licences of the npm packages in the console.

`apt-get source SOURCE=VERSION` gets the source code. Bundled shared libraries are unchanged copies,
and you may replace them. Some have the LGPL or the GPL: if you pass them on, you must also offer
their source code.

libstdc++ and libgcc_s are those of GCC {gcc} (https://gcc.gnu.org), without debug information.
libstdc++6.copyright has their licence, which is the GPL with GCC's runtime exception.

"""


def owners(paths: Iterable[Path]) -> dict[Path, str]:
    """The Debian package of each file. Fails for a file without one: its licence is unknown."""
    # dpkg knows some files of /usr/lib as files of /lib.
    spellings = {path: (str(path.resolve()), str(path.resolve()).removeprefix("/usr"))
                 for path in paths}
    asked = [name for names in spellings.values() for name in names]
    answer = subprocess.run(["dpkg-query", "--search", *asked], capture_output=True, text=True,
                            check=False).stdout
    known = {name: package
             for package, name in re.findall(r"(?m)^([^\s:,]+)(?::\w+)?: (/.*)$", answer)}
    found = {path: known[name] for path, names in spellings.items() for name in names
             if name in known}
    if unknown := spellings.keys() - found.keys():
        sys.exit(f"no Debian package has {min(unknown)}, so its licence is unknown")
    return found


def reviewed_sources(paths: Iterable[Path]) -> Sources:
    """Fails unless the licence of each file's source package is on the reviewed list."""
    listed = files.output_of("dpkg-query", "--show", "--showformat",
                             "${Package} ${source:Package} ${source:Version}\n",
                             *sorted(set(owners(paths).values())))
    found = {row[0]: (row[1], row[2]) for row in map(str.split, listed.splitlines())}
    # These two have their version in their name.
    names = {re.sub(r"^(boost|gcc)[-.\d]+$", r"\1", source) for source, _ in found.values()}
    if others := names - set(re.findall(r"(?m)^(\w\S*) +\S", REVIEWED.read_text())):
        sys.exit(f"these licences are not reviewed: {' '.join(sorted(others))}. See {REVIEWED}")
    return found


def write(release: Release, bundled: Iterable[Path], directory: Path) -> Sources:
    packages = reviewed_sources(path for path in bundled if not linked.is_runtime(path))
    table = "".join(f"{package:32} {'='.join(source)}\n" for package, source in packages.items())
    introduction = INTRODUCTION.format(gcc=files.output_of("g++", "-dumpfullversion").strip())
    files.write(directory / "BUNDLED", f"{introduction}{'PACKAGE':32} SOURCE=VERSION\n{table}")
    files.copy(files.CHECKOUT / "LICENSE", directory / "LICENSE")
    files.copy(release.console_licences, directory / "console.txt")
    for package in (*packages, "libstdc++6"):
        notice = Path("/usr/share/doc", package, "copyright")
        files.copy(notice, directory / f"{package}.copyright")
        for name in re.findall(rf"{COMMON}/([\w.-]*\w)", notice.read_text(errors="replace")):
            if (COMMON / name).exists():
                files.copy(COMMON / name, directory / COMMON.name / name)
    return packages
