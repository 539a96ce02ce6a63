# SPDX-License-Identifier: Apache-2.0
"""A Maven repository with the Java library and the starter, their sources and their Javadoc."""

import os
import shutil
import subprocess
from pathlib import Path

import files

PROJECTS = ("client/java", "client/spring")


def build(work: Path, repository: Path) -> None:
    """Builds a copy, so that no leftover of the checkout gets into a jar."""
    for folder in ("proto", *PROJECTS):
        shutil.copytree(files.CHECKOUT / folder, work / "maven" / folder,
                        ignore=shutil.ignore_patterns("target"))
    # Javadoc's plugin does not look in PATH.
    jdk = Path(shutil.which("javac") or "javac").resolve().parents[1]
    url = repository.resolve().as_uri()
    for project in PROJECTS:
        subprocess.run(["mvn", "--quiet", "--batch-mode", "-Prepository", "deploy",
                        f"-DaltDeploymentRepository=dist::{url}", f"-Ddatum.repository={url}"],
                       cwd=work / "maven" / project, env={"JAVA_HOME": str(jdk), **os.environ},
                       check=True)
    print(f"{'':9}  {repository}")
