# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy on some files, and reports nothing about the other headers that they include.

A file takes many seconds. So a pass is remembered, until the file or anything it includes changes.
Most of that time goes to library headers, so files are first checked together.
"""

import hashlib
import os
import re
import shutil
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

FLAGS = ["-xc++", "-std=c++20", "-I."]
BATCH_FILES_MAX = 12


def generate_headers(root: Path, directory: str) -> None:
    protos = [path.relative_to(root) for path in root.glob("proto/**/*.proto")]
    if protos:
        plugin = f"--plugin=protoc-gen-grpc={shutil.which('grpc_cpp_plugin')}"
        subprocess.run(["protoc", "-I.", plugin, f"--cpp_out={directory}",
                        f"--grpc_out={directory}", *protos], cwd=root, check=True)


@dataclass
class Tidy:
    root: Path
    flags: list[str]
    header_filter: str
    cache: Path

    def mark_of(self, path: str) -> Path:
        """The file that exists if `path` has passed as it is now."""
        # -C keeps the comments, because they may say NOLINT. If g++ fails, clang-tidy will too.
        source = subprocess.run(["g++", "-E", "-P", "-C", *self.flags, path], cwd=self.root,
                                capture_output=True, check=False)
        parts = [(self.root / ".clang-tidy").read_bytes(), (self.root / path).read_bytes(),
                 path.encode(), source.stdout, source.stderr]
        return self.cache / hashlib.sha256(b"\0".join(parts)).hexdigest()

    def findings(self, path: str) -> str:
        done = subprocess.run(["clang-tidy-14", "--quiet", "--config-file=.clang-tidy",
                               f"--header-filter={self.header_filter}", path, "--", *self.flags],
                              cwd=self.root, capture_output=True, text=True, check=False)
        if done.returncode:
            return f"{done.stdout}{done.stderr}{path}: exit code {done.returncode}\n"
        return ""

    def pass_together(self, paths: list[str]) -> bool:
        with tempfile.NamedTemporaryFile(suffix=".cc") as joined:
            for path in paths:
                # Some checks look only at the main file, so sources are copied into it.
                joined.write(f'#include "{path}"\n'.encode() if path.endswith(".h")
                             else (self.root / path).read_bytes() + b"\n")
            joined.flush()
            return not self.findings(joined.name)

    def check_marked(self, marks: list[tuple[str, Path]]) -> str:
        paths = [path for path, _ in marks]
        if len(paths) == 1 and (found := self.findings(paths[0])):
            return found
        if len(paths) > 1 and not self.pass_together(paths):
            # The cause may also be that two files use the same private name.
            half = len(marks) // 2
            return self.check_marked(marks[:half]) + self.check_marked(marks[half:])
        for _, mark in marks:
            mark.touch()
        return ""

    def check_batch(self, paths: list[str]) -> str:
        marks = [(path, self.mark_of(path)) for path in paths]
        return self.check_marked([(path, mark) for path, mark in marks if not mark.exists()])


def private_names(text: str) -> set[str]:
    """Most names that a source declares in its anonymous namespaces."""
    private = "".join(re.findall(r"(?ms)^namespace \{$.*?^\}  // namespace$", text))
    declaration = r"(?m)^(?=[A-Za-z])(?:[^=({\n]*? )??(\w+)(?:\[\])?(?: final)?(?:\(| =| \{| :)"
    return set(re.findall(declaration, private)) - {"namespace", "TEST", "TEST_F", "TEST_P"}


def batches_of(root: Path, paths: list[str]) -> list[list[str]]:
    """Keeps files with the same private name apart, because a batch that fails is checked again."""
    batches: list[tuple[list[str], set[str]]] = []
    for path in paths:
        names = private_names((root / path).read_text())
        for batch, taken in batches:
            # Only tests include GoogleTest.
            same_kind = batch[0].startswith("tests/") == path.startswith("tests/")
            if same_kind and len(batch) < BATCH_FILES_MAX and not names & taken:
                batch.append(path)
                taken.update(names)
                break
        else:
            batches.append(([path], names))
    return [batch for batch, _ in batches]


def check(root: Path, paths: list[str], cache: Path) -> str:
    """Returns the findings as text."""
    headers = [path for path in paths if path.endswith(".h")]
    sources = [path for path in paths if path not in headers]
    # A header needs a run of its own only if none of these sources includes it.
    text = "".join((root / path).read_text() for path in sources)
    units = sources + [path for path in headers if f'#include "{path}"' not in text]
    cache.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as generated, ThreadPoolExecutor(os.cpu_count()) as pool:
        generate_headers(root, generated)
        header_filter = r"^(\./)?(" + "|".join(map(re.escape, paths)) + ")$"
        # Generated headers use __FILE__, so the random directory would change each mark.
        flags = [*FLAGS, "-w", "-isystem", generated, f"-fmacro-prefix-map={generated}=."]
        tidy = Tidy(root, flags, header_filter, cache)
        return "".join(pool.map(tidy.check_batch, batches_of(root, units)))
