# SPDX-License-Identifier: Apache-2.0
"""Writes, copies and archives files, and runs tools."""

import hashlib
import os
import shutil
import subprocess
from pathlib import Path

PACKAGING = Path(__file__).resolve().parent
CHECKOUT = PACKAGING.parent


def output_of(*command: str | Path, directory: Path | None = None) -> str:
    # Other variables, such as LD_LIBRARY_PATH and ETCD_NAME, would change the packages.
    return subprocess.run(command, cwd=directory, env={"PATH": os.environ["PATH"], "LC_ALL": "C"},
                          stdout=subprocess.PIPE, text=True, check=True).stdout


def write(target: Path, content: str | bytes) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    target.write_bytes(content.encode() if isinstance(content, str) else content)


def copy(source: Path, target: Path, mode: int = 0o644) -> None:
    """Follows links. The mode does not depend on the umask of the checkout."""
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    target.chmod(mode)


def copy_all(source: Path, target: Path) -> None:
    for path in below(source):
        copy(path, target / path.relative_to(source))


def below(directory: Path) -> list[Path]:
    return sorted(path for path in directory.rglob("*") if path.is_file())


def sha256(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def tar(directory: Path, names: list[str], target: Path) -> Path:
    output_of("tar", "--create", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
              "--file", target, "--directory", directory, *names)
    return target


def gzip(path: Path, quick: bool) -> Path:
    """Replaces the file by its compressed form."""
    output_of("gzip", "--no-name", "-1" if quick else "-9", path)
    return path.with_name(path.name + ".gz")
