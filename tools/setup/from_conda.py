#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Installs packages of conda-forge into a folder, with conda's own library from PyPI.

The system's Python runs this script, because the script also installs the newer Python.
"""

import argparse
import asyncio
import importlib
import os
import re
import subprocess
import sys
import tempfile

RATTLER = "py-rattler==0.30.2"


async def install(prefix: str, wanted: list[str], only: str) -> None:
    rattler = importlib.import_module("rattler")
    system = rattler.VirtualPackage.detect()
    packages = await rattler.solve(["conda-forge"], wanted, virtual_packages=system)
    chosen = [package for package in packages if re.search(only, package.name.normalized)]
    await rattler.install(chosen, prefix, show_progress=False)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="a pattern; other dependencies are left out")
    parser.add_argument("prefix")
    parser.add_argument("packages", nargs="+")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as library:
        subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--target", library,
                        "--root-user-action=ignore", RATTLER], check=True)
        sys.path.insert(0, library)
        asyncio.run(install(arguments.prefix, arguments.packages, arguments.only))
    # Python's shutdown can crash a thread of the library (PyO3/pyo3-async-runtimes#40).
    os._exit(0)


if __name__ == "__main__":
    main()
