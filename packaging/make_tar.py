# SPDX-License-Identifier: Apache-2.0
"""The tar file, which runs in any directory of a machine with glibc."""

from pathlib import Path

import bundle
import files
import licences
import man_pages
from release import Release


def build(release: Release, work: Path) -> Path:
    name = f"datum-{release.version}-linux-{release.architecture}"
    licences.write(release, bundle.install(release, work / name),
                   work / name / "share/licenses/datum")
    files.copy_all(files.CHECKOUT / "api/datumapi", work / name / "share/datum/api/datumapi")
    for path, text in man_pages.pages(release).items():
        files.write(work / name / "share/man" / path, text)
    return files.gzip(files.tar(work, [name], work / f"{name}.tar"), release.quick)
