# SPDX-License-Identifier: Apache-2.0
"""The programs with all their shared libraries except glibc, for the tar file and the image.

glibc stays outside, because its loader and its modules for name lookup must be of one version. The
libraries stay shared, so that a user can replace one, as the LGPL demands.
"""

import sys
from pathlib import Path

import files
import licences
import linked
from release import Release


def glibc(release: Release) -> set[Path]:
    libraries = linked.shared_libraries(release.programs.values())
    owners = licences.owners(library for library in libraries if not linked.is_runtime(library))
    return {library for library, package in owners.items() if package == "libc6"}


def install_with(libraries: set[Path], release: Release, prefix: Path) -> list[Path]:
    """Fills bin/ and lib/datum/. Returns the programs, which prefer the libraries there."""
    for library in libraries:
        files.copy(library, prefix / "lib/datum" / library.name)
        if linked.is_runtime(library):
            files.output_of("strip", "--strip-debug", prefix / "lib/datum" / library.name)
    programs = release.install_programs(prefix / "bin")
    for program in programs:
        # Unlike RUNPATH, RPATH also counts for the libraries that libraries load.
        files.output_of("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib/datum", program)
    return programs


def install(release: Release, prefix: Path) -> set[Path]:
    """Returns the files whose licences the package needs."""
    system = glibc(release)
    libraries = linked.shared_libraries(release.programs.values()) - system
    programs = install_with(libraries, release, prefix)
    for library in linked.shared_libraries(programs) - system:
        if not library.resolve().is_relative_to(prefix.resolve()):
            sys.exit(f"the bundled programs still load {library}")
    return libraries | linked.compiled_in(release.programs.values())
