# SPDX-License-Identifier: Apache-2.0
"""old_packages.py RELEASE OUTPUT: makes the image and the chart of a release with its own scripts.

RELEASE has source/, server and datumctl, as `tools/dev upgrade` keeps them.
"""

import importlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path


def prefer_system_runtime(folder: Path) -> None:
    """The old scripts accept only Debian's C++ runtime, but the loader may prefer a newer one."""
    folder.mkdir()
    listed = subprocess.check_output(["dpkg-query", "--listfiles", "libstdc++6", "libgcc-s1"])
    for path in map(Path, re.findall(r"(?m)^/.*/lib[\w+]+\.so\.[\d.]+$", listed.decode())):
        if not path.is_symlink():
            (folder / ".".join(path.name.split(".")[:3])).symlink_to(path)
    # The scripts pass no variable but PATH to their commands.
    (folder / "ldd").write_text(f'#!/bin/sh\nLD_LIBRARY_PATH="{folder}" exec /usr/bin/ldd "$@"\n')
    (folder / "ldd").chmod(0o755)
    os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"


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
        prefer_system_runtime(work / "runtime")
        release = importlib.import_module("release").Release.of(
            work / "server", work / "datumctl", work / "licences", quick=True)
        (work / "packages").mkdir()
        for script in ("make_image", "make_chart"):
            shutil.move(importlib.import_module(script).build(release, work), work / "packages")
        (work / "packages").rename(output)


if __name__ == "__main__":
    build(Path(sys.argv[1]), Path(sys.argv[2]))
