# SPDX-License-Identifier: Apache-2.0
"""Runs programs, and waits for their effects."""

import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]


def run(*command: str | Path, given: str = "", directory: Path | None = None,
        environment: Mapping[str, str] | None = None) -> str:
    """Returns stdout. A failure raises AssertionError with all output."""
    done = subprocess.run(command, input=given, cwd=directory, env=environment, text=True,
                          capture_output=True, timeout=400, check=False)
    assert done.returncode == 0, f"{command[0]}: code {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def start(log: Path, *command: str | Path) -> subprocess.Popen[bytes]:
    with log.open("ab") as file:
        return subprocess.Popen(command, cwd=log.parent, stdin=subprocess.DEVNULL, stdout=file,
                                stderr=file)


@contextmanager
def running(log: Path, *command: str | Path) -> Iterator[None]:
    process = start(log, *command)
    try:
        yield
    finally:
        process.kill()
        process.wait()


def until[Result](what: str, look: Callable[[], Result | None], seconds: float = 120) -> Result:
    """Waits for a true result. An exception is a failure, and not a reason to look again."""
    due = time.monotonic() + seconds
    while not (result := look()):
        assert time.monotonic() < due, f"waited {seconds} s for this: {what}"
        time.sleep(0.25)
    return result


@contextmanager
def refused(reason: str) -> Iterator[None]:
    """The block must fail with this text."""
    try:
        yield
    except AssertionError as error:
        assert reason in str(error), f"the error lacks '{reason}'"
    else:
        raise AssertionError(f"no error '{reason}'")
