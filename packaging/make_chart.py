# SPDX-License-Identifier: Apache-2.0
"""The Helm chart. It is a plain tar file, so the build needs no Helm."""

from pathlib import Path

import files
from release import Release


def build(release: Release, work: Path) -> Path:
    chart = work / "chart/datum"
    files.copy_all(files.PACKAGING / "chart", chart)
    files.copy(files.CHECKOUT / "LICENSE", chart / "LICENSE")
    description = chart / "Chart.yaml"
    files.write(description, description.read_text().replace("0.0.0", release.version))
    archive = files.tar(chart.parent, [chart.name], work / "chart.tar")
    return files.gzip(archive, release.quick).rename(work / f"datum-{release.version}.tgz")
