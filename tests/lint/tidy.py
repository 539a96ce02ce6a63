# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy on some files, and reports nothing about the other headers that they include.

A file takes many seconds. So a pass is remembered, until the file or anything it includes changes.
"""

import hashlib
import os
import re
import shutil
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

FLAGS = ["-xc++", "-std=c++20", "-I."]


def generate_headers(root: Path, directory: str) -> None:
    protos = [path.relative_to(root) for path in root.glob("proto/**/*.proto")]
    if protos:
        plugin = f"--plugin=protoc-gen-grpc={shutil.which('grpc_cpp_plugin')}"
        subprocess.run(["protoc", "-I.", plugin, f"--cpp_out={directory}",
                        f"--grpc_out={directory}", *protos], cwd=root, check=True)


def check_unit(root: Path, path: str, headers: list[str], generated: str, cache: Path) -> str:
    flags = [*FLAGS, "-isystem", generated]
    # -C keeps the comments, because they may say NOLINT.
    source = subprocess.run(["g++", "-E", "-P", "-C", "-w", *flags, path], cwd=root,
                            capture_output=True, check=False)
    if source.returncode:
        return f"{source.stderr.decode()}{path}: g++ -E: exit code {source.returncode}\n"
    settings = [(root / ".clang-tidy").read_bytes(), (root / path).read_bytes(), path.encode()]
    passed = cache / hashlib.sha256(b"\0".join([*settings, source.stdout])).hexdigest()
    if passed.exists():
        return ""
    header_filter = r"^(\./)?(" + "|".join(map(re.escape, headers or [path])) + ")$"
    done = subprocess.run(["clang-tidy-14", "--quiet", f"--header-filter={header_filter}", path,
                           "--", *flags, "-w"], cwd=root, capture_output=True, text=True,
                          check=False)
    if done.returncode:
        return f"{done.stdout}{done.stderr}{path}: exit code {done.returncode}\n"
    passed.touch()
    return ""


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
        return "".join(pool.map(lambda path: check_unit(root, path, headers, generated, cache),
                                units))
