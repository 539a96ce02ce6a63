#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Builds the tar file, the Debian package, the image, the chart and the Maven repository."""

import argparse
import os
import shutil
import tempfile
from pathlib import Path

import files
import make_chart
import make_deb
import make_image
import make_maven
import make_tar
from release import Release


def publish(packages: list[Path], output: Path) -> None:
    output.mkdir(parents=True, exist_ok=True)
    sums = output / "SHA256SUMS"
    # The install page names the files by patterns, which must not match an earlier version.
    if sums.exists():
        for line in sums.read_text().splitlines():
            earlier = Path(line.split(maxsplit=1)[-1]).name
            if earlier.startswith("datum"):
                (output / earlier).unlink(missing_ok=True)
    sums.write_text("".join(f"{files.sha256(path)}  {path.name}\n" for path in packages))
    for path in packages:
        shutil.copyfile(path, output / path.name)
        print(f"{path.stat().st_size / 1e6:6.1f} MB  {output / path.name}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", type=Path, required=True, help="as Bazel has built it")
    parser.add_argument("--datumctl", type=Path, required=True, help="as Bazel has built it")
    parser.add_argument("--console-licences", type=Path, required=True, help="the same")
    parser.add_argument("--output", type=Path, required=True, help="the directory for the packages")
    parser.add_argument("--quick", action="store_true", help="compress less, and make no jars")
    options = parser.parse_args()
    os.umask(0o022)
    release = Release.of(options.server, options.datumctl, options.console_licences, options.quick)
    with tempfile.TemporaryDirectory(prefix="datum-package-") as temporary:
        work = Path(temporary)
        kinds = (make_tar, make_deb, make_image, make_chart)
        publish([kind.build(release, work) for kind in kinds], options.output)
        if not options.quick:
            make_maven.build(work, options.output / "maven")


if __name__ == "__main__":
    main()
