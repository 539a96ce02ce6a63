# SPDX-License-Identifier: Apache-2.0
"""Runs a Go test binary, and fails unless each test that was asked for has run and passed.

`go test` itself passes if it runs no test, or if tests skip themselves. Without root, a test may
skip itself with must.BeRoot, and gets a line that begins with "LEFT OUT: ". DATUM_ALLOW_SKIPS=1
allows all skips.
"""

import argparse
import os
import re
import subprocess
import sys
from pathlib import Path

import go_source


def is_root(process: Path = Path("/proc/self")) -> bool:
    """As must.IsRoot. It is decided again here, so that a bug there cannot turn tests off."""
    needed = 1 << 12 | 1 << 21  # CAP_NET_ADMIN and CAP_SYS_ADMIN
    status = dict(line.split(":", 1) for line in (process / "status").read_text().splitlines())
    users = process / "uid_map"
    return (status["Uid"].split()[1] == "0" and int(status["CapEff"], 16) & needed == needed
            and (not users.exists() or "4294967295" in users.read_text()))


def run(command: list[str], directory: Path) -> tuple[int, dict[str, str], dict[str, str]]:
    """Returns the exit code, PASS, FAIL or SKIP for each test and subtest, and why some skip."""
    results, reasons = {}, {}
    with subprocess.Popen(command, cwd=directory, stdout=subprocess.PIPE, text=True,
                          errors="replace") as process:
        for line in process.stdout or []:
            print(line, end="", flush=True)
            if result := re.search(r"--- (PASS|FAIL|SKIP): (\S+) \(", line):
                results[result[2]] = result[1]
            if reason := re.search(r"(\S+) is left out: (it needs root, because .+)", line):
                reasons[reason[1]] = reason[2]
    return process.returncode, results, reasons


def matches(alternative: str, name: str) -> bool:
    """As in go, each part between slashes must match one level of the name."""
    parts, levels = alternative.split("/"), name.split("/")
    return len(parts) <= len(levels) and all(map(re.search, parts, levels))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", help="made by `go test -c`")
    parser.add_argument("package", type=Path, help="the folder with the source")
    parser.add_argument("files", nargs="*", help="run these files or tests (default: all)")
    parser.add_argument("--without", action="append", default=[], help="a file or a test")
    parser.add_argument("--run", help="run the tests that match this pattern instead")
    parser.add_argument("--parallel", default="2")
    parser.add_argument("--timeout", default="10m")
    options = parser.parse_intermixed_args()

    if options.run:
        if re.search(r"\([^)]*\|", options.run):
            parser.error("write each alternative of --run in full, so that it can be checked")
        alternatives = options.run.split("|")
    else:
        alternatives = [f"^{test}$" for test in
                        go_source.chosen_tests(options.package, options.files, options.without)]
    if not alternatives:
        print("FAIL: there is no test to run")
        return 1

    code, results, reasons = run(
        [options.binary, "-test.v", "-test.paniconexit0", f"-test.run={'|'.join(alternatives)}",
         f"-test.timeout={options.timeout}", f"-test.parallel={options.parallel}"], options.package)
    problems = [f"exit code {code}"] if code else []
    problems += [f"{name} has failed" for name, result in results.items() if result == "FAIL"]
    problems += [f"no test that matches {alternative} has run" for alternative in alternatives
                 if not any(matches(alternative, name) for name in results)]
    for name in (name for name, result in results.items() if result == "SKIP"):
        if os.environ.get("DATUM_ALLOW_SKIPS") == "1" or (name in reasons and not is_root()):
            print(f"LEFT OUT: {name}: {reasons.get(name, 'DATUM_ALLOW_SKIPS=1 allows its skip')}")
        else:
            problems += [f"{name} was skipped. DATUM_ALLOW_SKIPS=1 allows that (Bazel: --test_env)"]
    for problem in problems:
        print(f"FAIL: {problem}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
