# SPDX-License-Identifier: Apache-2.0
"""old_packages.py RELEASE OUTPUT: makes the image and the chart of a release with its own scripts.

RELEASE has source/, server and datumctl, as `tools/dev upgrade` keeps them.
"""

import importlib
import os
import shutil
import sys
import tempfile
from pathlib import Path


def build(built: Path, output: Path) -> None:
    sys.path[0] = str(built / "source/packaging")
    os.umask(0o022)
    with tempfile.TemporaryDirectory(dir=output.parent) as temporary:
        work = Path(temporary)
        for name in ("server", "datumctl"):
            shutil.copy(built / name, work)
        # Only the list of licences needs these outputs of Bazel, which are not kept.
        for name in ("server-2.params", "datumctl-2.params", "licences"):
            (work / name).touch()
        release = importlib.import_module("release").Release.of(
            work / "server", work / "datumctl", work / "licences", quick=True)
        (work / "packages").mkdir()
        for script in ("make_image", "make_chart"):
            shutil.move(importlib.import_module(script).build(release, work), work / "packages")
        (work / "packages").rename(output)


if __name__ == "__main__":
    build(Path(sys.argv[1]), Path(sys.argv[2]))
