# SPDX-License-Identifier: Apache-2.0
"""Runs the long checks of a release on the last commit, and prints one table.

Without STAGE, it runs the stages that have not passed on these files, so it resumes an earlier run.
It needs Debian 12 on x86-64, root, micromamba, and the ports 2379 and 2380.
"""

import argparse
import contextlib
import fcntl
import hashlib
import json
import os
import signal
import subprocess
import sys
import time
from dataclasses import asdict, dataclass
from pathlib import Path

from stages import STAGES, Stage

STOP_SECONDS = 60


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], check=True, capture_output=True, text=True).stdout


def files_of(stage: Stage) -> str:
    """A hash of the script and the files on which the stage's result depends."""
    counted = [line for line in git("ls-tree", "-r", "HEAD").splitlines()
               if stage.depends_on(line.partition("\t")[2])]
    counted += [stage.script, git("status", "--porcelain")]
    return hashlib.sha256("\n".join(counted).encode()).hexdigest()


@dataclass
class Result:
    verdict: str
    files: str = ""
    commit: str = ""
    seconds: float = 0


class Check:
    def __init__(self, stages: list[Stage], work: Path) -> None:
        self.stages = {stage.name: stage for stage in stages}
        self.work = work
        self.tried: set[str] = set()
        work.mkdir(parents=True, exist_ok=True)

    def result(self, name: str) -> Result:
        path = self.work / f"{name}.json"
        result = Result(**json.loads(path.read_text())) if path.exists() else Result("not run")
        if result.verdict == "passed" and result.files != files_of(self.stages[name]):
            result.verdict = "outdated"
        return result

    def has_passed(self, name: str) -> bool:
        return self.result(name).verdict == "passed"

    def save(self, name: str, result: Result) -> None:
        part = self.work / f"{name}.part"
        part.write_text(json.dumps(asdict(result)))
        part.rename(self.work / f"{name}.json")

    def run(self, name: str) -> None:
        if name in self.tried:
            return
        self.tried.add(name)
        stage = self.stages[name]
        if stage.needs and not self.has_passed(stage.needs):
            self.run(stage.needs)
        if stage.needs and not self.has_passed(stage.needs):
            self.save(name, Result("not run"))
            return
        first = stage
        while first.needs:
            first = self.stages[first.needs]
        with (self.work / f"{first.name}.lock").open("w") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                sys.exit(f"{name}: another release-check uses the files of this stage")
            self.run_alone(stage)

    def run_alone(self, stage: Stage) -> None:
        name = stage.name
        # This stage replaces the files on which those have run.
        for later in self.stages.values():
            if later.needs == name:
                self.save(later.name, Result("not run"))
        result = Result("unfinished", files_of(stage), git("rev-parse", "--short", "HEAD").strip())
        self.save(name, result)
        began = time.monotonic()
        result.verdict = self.verdict_of(stage)
        result.seconds = time.monotonic() - began
        if result.verdict == "passed" and result.files != files_of(stage):
            result.verdict = "outdated"
        self.save(name, result)
        print(f"{name}: {result.verdict}", flush=True)

    def verdict_of(self, stage: Stage) -> str:
        log = self.work / f"{stage.name}.log"
        print(f"{stage.name}: running, with its output in {log}", flush=True)
        # These would send requests elsewhere, or let a test pass that has not run.
        environment = {name: value for name, value in os.environ.items()
                       if not name.startswith(("ETCD", "DATUM_ALLOW_SKIPS"))}
        with log.open("w") as output:
            process = subprocess.Popen(
                ["bash", "-euo", "pipefail", "-c", stage.script], stdin=subprocess.DEVNULL,
                stdout=output, stderr=output, env=environment | {"WORK": str(self.work)},
                start_new_session=True)
        try:
            return "FAILED" if process.wait(60 * stage.minutes_max) else "passed"
        except subprocess.TimeoutExpired:
            return "TIMEOUT"
        finally:
            stop_group(process)

    def table(self) -> str:
        rows = [("stage", "result", "commit", "minutes", "what it checks")]
        for name, stage in self.stages.items():
            result = self.result(name)
            minutes = f"{result.seconds / 60:.1f}" if result.seconds else ""
            rows.append((name, result.verdict, result.commit, minutes, stage.what))
        return "\n".join("{:12} {:11} {:9} {:>7}  {}".format(*row) for row in rows)


def stop_group(leader: subprocess.Popen[bytes]) -> None:
    """The tests get time to remove their namespaces and mounts."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(leader.pid, signal.SIGTERM)
        for _ in range(10 * STOP_SECONDS):
            leader.poll()
            os.killpg(leader.pid, 0)
            time.sleep(0.1)
        os.killpg(leader.pid, signal.SIGKILL)


def main(stages: list[Stage], arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(
        prog="tools/dev release-check", description=__doc__,
        epilog="stages:\n" + "".join(f"  {stage.name:12} {stage.what}\n" for stage in stages),
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="STAGE", help="run only these, also again")
    parser.add_argument("--table", action="store_true", help="run nothing")
    parser.add_argument("--work", type=Path, help="the directory for results, logs and systems")
    options = parser.parse_args(arguments)
    check = Check(stages, options.work.resolve())
    if unknown := set(options.names) - set(check.stages):
        parser.error(f"there is no stage '{min(unknown)}'. The stages are {' '.join(check.stages)}")
    if not options.table and git("status", "--porcelain"):
        parser.error("commit your changes first, because some stages check a clone")
    names = [name for name in check.stages if name in options.names or not options.names]
    with contextlib.suppress(KeyboardInterrupt):
        for name in [] if options.table else names:
            if options.names or not check.has_passed(name):
                check.run(name)
    print(check.table())
    return 0 if all(map(check.has_passed, names)) else 1


if __name__ == "__main__":
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    sys.exit(main(STAGES, sys.argv[1:]))
