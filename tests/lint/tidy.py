# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy on some files, and reports nothing about the other headers that they include.

A file takes many seconds. So a pass is remembered, until the file or a header of ours changes.
Most of that time goes to library headers, so files are first checked together.

CI sets DATUM_TIDY_ALL=1 and checks all files. So other runs leave out a file that, with its
headers, is as on origin/main.
"""

import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cache
from pathlib import Path

BUILD_TOOLS = Path(__file__).resolve().parents[2] / "tools/build"
sys.path.append(str(BUILD_TOOLS))
import units

PROGRAM = "clang-tidy-22"
# Debian's Abseil uses uintptr_t without its header.
FLAGS = ["-xc++", "-std=c++23", "-I.", "-w", "--include=cstdint"]
BATCH_FILES_MAX = 24
# A change to one of these may bring findings in any file.
SETTINGS = {"tests/lint/old_files.txt", "tests/lint/tidy.py"}


@cache
def gcc_directory() -> Path:
    """By itself, clang would take the standard library of the system's older g++."""
    said = subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True)
    return Path(said.strip()).parent


def generate_headers(root: Path, directory: str) -> None:
    protos = [path.relative_to(root) for path in root.glob("proto/**/*.proto")]
    if protos:
        plugin = f"--plugin=protoc-gen-grpc={shutil.which('grpc_cpp_plugin')}"
        subprocess.run(["protoc", "-I.", plugin, f"--cpp_out={directory}",
                        f"--grpc_out={directory}", *protos], cwd=root, check=True)


def checked_by_ci(root: Path) -> set[str]:
    """The files that are unchanged since HEAD left origin/main. Empty if git cannot tell."""
    def git(*arguments: str) -> str:
        return subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True,
                              check=True).stdout

    if os.environ.get("DATUM_TIDY_ALL") == "1":
        return set()
    try:
        base = git("merge-base", "HEAD", "origin/main").strip()
        files = git("ls-tree", "-r", "--name-only", base).splitlines()
        changed = git("diff", "--name-only", "--no-renames", "--relative", base).splitlines()
    except (OSError, subprocess.CalledProcessError):
        return set()
    return set() if SETTINGS.intersection(changed) else set(files) - set(changed)


@dataclass
class Tidy:
    root: Path
    generated: Path
    header_filter: str
    marks: Path

    def text_of(self, path: str) -> str:
        files = [folder / path for folder in (self.root, self.generated)]
        return next((file.read_text() for file in files if file.is_file()), "")

    def inputs_of(self, path: str) -> list[str]:
        paths = [".clang-tidy", path]
        for including in paths:
            included = re.findall(r'(?m)^#include "(.*)"', self.text_of(including))
            paths += [header for header in included if header not in paths]
        return paths

    def reads_only(self, path: str, files: set[str]) -> bool:
        sources = {re.sub(r"(\.grpc)?\.pb\.h$", ".proto", name) for name in self.inputs_of(path)}
        return not any((self.root / name).exists() for name in sources - files)

    def mark_of(self, path: str) -> Path:
        """The file that exists if `path` has passed as it is now."""
        paths = self.inputs_of(path)
        parts = [PROGRAM, *paths, *map(self.text_of, paths)]
        return self.marks / hashlib.sha256("\0".join(parts).encode()).hexdigest()

    def findings(self, path: str) -> str:
        # Debian 12's dtl has an error in a function that nobody calls.
        late = ["-fdelayed-template-parsing"] if '#include "dtl/' in self.text_of(path) else []
        done = subprocess.run([PROGRAM, "--quiet", "--config-file=.clang-tidy",
                               f"--header-filter={self.header_filter}", path, "--", *FLAGS,
                               *late, f"--gcc-install-dir={gcc_directory()}",
                               "-isystem", self.generated],
                              cwd=self.root, capture_output=True, text=True, check=False)
        if done.returncode:
            return f"{done.stdout}{done.stderr}{path}: exit code {done.returncode}\n"
        return ""

    def source_of(self, path: str) -> units.Source:
        return units.Source.of(path, f'#include "{path}"\n' if path.endswith(".h")
                               else self.text_of(path))

    def pass_together(self, paths: list[str]) -> bool:
        with tempfile.NamedTemporaryFile(suffix=".cc") as joined:
            # Some checks look only at the main file, so sources are copied into it.
            joined.write(units.text_of([self.source_of(path) for path in paths], "").encode())
            joined.flush()
            return not self.findings(joined.name)

    def check_batch(self, paths: list[str]) -> str:
        marks = [self.mark_of(path) for path in paths]
        if len(paths) == 1 and (found := self.findings(paths[0])):
            return found
        if len(paths) > 1 and not self.pass_together(paths):
            # The cause may also be that two files do not compile together.
            half = len(paths) // 2
            return self.check_batch(paths[:half]) + self.check_batch(paths[half:])
        for mark in marks:
            mark.touch()
        return ""

    def batches_of(self, paths: list[str]) -> list[list[str]]:
        """Files of one folder have the same headers, and the build joins them too."""
        folders: dict[Path, list[units.Source]] = {}
        for path in paths:
            if not self.mark_of(path).exists():
                folders.setdefault(Path(path).parent, []).append(self.source_of(path))
        return [[source.path for source in batch] for sources in folders.values()
                for batch in units.group(sources, BATCH_FILES_MAX)]


def check(root: Path, paths: list[str], marks: Path) -> str:
    """Returns the findings as text."""
    headers = [path for path in paths if path.endswith(".h")]
    sources = [path for path in paths if path not in headers]
    # A header needs a run of its own only if none of these sources includes it.
    text = "".join((root / path).read_text() for path in sources)
    sources += [path for path in headers if f'#include "{path}"' not in text]
    cores = len(os.sched_getaffinity(0))
    marks.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as generated, ThreadPoolExecutor(cores) as pool:
        generate_headers(root, generated)
        header_filter = r"^(\./)?(" + "|".join(map(re.escape, paths)) + ")$"
        tidy = Tidy(root, Path(generated), header_filter, marks)
        if checked := checked_by_ci(root):
            sources = [path for path in sources if not tidy.reads_only(path, checked)]
        return "".join(pool.map(tidy.check_batch, tidy.batches_of(sources)))
