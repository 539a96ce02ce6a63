# SPDX-License-Identifier: Apache-2.0
"""Runs commands, and waits for their effects."""

import subprocess
import time
from collections.abc import Callable
from pathlib import Path

BASH = ("bash", "-euo", "pipefail", "-c")


def run(*command: str | Path, directory: Path | None = None, seconds: float = 300) -> str:
    """Returns stdout. A failure raises AssertionError with all output."""
    done = subprocess.run(command, cwd=directory, stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, timeout=seconds, check=False)
    assert done.returncode == 0, f"{command}: code {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def start(log: Path, *command: str | Path) -> subprocess.Popen[bytes]:
    with log.open("ab") as file:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file)


def stop(process: subprocess.Popen[bytes]) -> None:
    process.terminate()
    process.wait(120)


def eventually[Result](attempt: Callable[[], Result], log: Path | None = None) -> Result:
    """Repeats an attempt that raises AssertionError, for up to a minute."""
    due = time.monotonic() + 60
    while True:
        try:
            return attempt()
        except AssertionError as error:
            if time.monotonic() > due:
                error.add_note(log.read_text(errors="replace")[-4000:] if log else "")
                raise
        time.sleep(0.3)
