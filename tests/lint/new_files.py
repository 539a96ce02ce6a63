# SPDX-License-Identifier: Apache-2.0
"""Runs the usual linters on the source files that are not in old_files.txt.

  new_files.py ROOT   checks these files in ROOT; exit code 1 for offences

The old files are a list and not a commit, because a shallow clone has no history.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

import lint
import tidy

RUFF_VERSION = "0.17.5"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "datum-tools"


def run(directory, *command):
    return subprocess.run(command, cwd=directory, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)


def complaint(directory, *command):
    done = run(directory, *command)
    return (done.stdout or f"exit code {done.returncode}") if done.returncode else ""


def gofmt(root, paths):
    return run(root, "gofmt", "-d", *paths).stdout


def go_vet(root, paths):
    """go vet checks whole packages, so its lines about old files are dropped."""
    modules = {}
    for path in paths:
        module = next(folder for folder in (root / path).parents if (folder / "go.mod").exists())
        modules.setdefault(module, set()).add((root / path).relative_to(module))
    lines = []
    for module, files in modules.items():
        packages = sorted({f"./{file.parent}" for file in files})
        for line in complaint(module, "go", "vet", *packages).splitlines():
            finding = re.match(r"(\S+\.go):\d+:\d+: ", line)
            if finding and Path(finding.group(1)) not in files:
                continue
            if not line.startswith(("#", "go: downloading")):
                lines.append(line)
    return "\n".join(lines)


def shellcheck(root, paths):
    return complaint(root, "shellcheck", "--external-sources", *paths)


def clang_format(root, paths):
    return complaint(root, "clang-format-14", "--dry-run", "--Werror", *paths)


def clang_tidy(root, paths):
    return tidy.check(root, paths, CACHE / "tidy")


def ruff(root, paths):
    """Debian 12 has no ruff, so it is installed from PyPI once."""
    home = CACHE / f"ruff-{RUFF_VERSION}"
    program = home / "bin" / "ruff"
    if not program.exists():
        subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--upgrade", "--target",
                        home, f"ruff=={RUFF_VERSION}"], check=True)
    return complaint(root, program, "check", "--no-cache", "--line-length=100", *paths)


LINTERS = {
    ".go": [gofmt, go_vet],
    ".sh": [shellcheck],
    ".cc": [clang_format, clang_tidy],
    ".h": [clang_format, clang_tidy],
    ".py": [ruff],
}


def kind_of(file):
    if file.suffix:
        return file.suffix
    with file.open("rb") as opened:
        first_line = opened.readline(100)
    if re.match(rb"#!.*\b(ba)?sh\b", first_line):
        return ".sh"
    return ".py" if re.match(rb"#!.*\bpython", first_line) else ""


def check(root, old):
    """Returns the output of each linter that has files to check. It is empty if they are good."""
    files = {}
    for path in sorted(set(lint.files_of(str(root))) - old):
        for linter in LINTERS.get(kind_of(root / path), []):
            files.setdefault(linter, []).append(path)
    return {linter.__name__: linter(root, paths) for linter, paths in files.items()}


def main():
    root = Path(sys.argv[1]).resolve()
    outputs = check(root, set((root / "tests/lint/old_files.txt").read_text().splitlines()))
    for name, output in outputs.items():
        print(f"{name}: {'failed' if output else 'passed'}\n{output}".strip())
    return 1 if not outputs or any(outputs.values()) else 0


if __name__ == "__main__":
    sys.exit(main())
