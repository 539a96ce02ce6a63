# SPDX-License-Identifier: Apache-2.0
"""Runs fuzzers, each for the same CPU time, so that a busy machine checks no less."""

import argparse
import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path


def cpu_seconds(pid: int) -> float:
    user, system = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def fuzz(program: Path, work: Path, seconds: float) -> bool:
    inputs = work / program.name
    inputs.mkdir(exist_ok=True)
    log, words, stop = (inputs.with_suffix(suffix) for suffix in (".log", ".dict", ".stop"))
    stop.unlink(missing_ok=True)
    command = [str(program), f"-artifact_prefix={inputs}-", f"-stop_file={stop}", "-timeout=120",
               *([f"-dict={words}"] if words.exists() else []), str(inputs)]
    used = 0.0
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as fuzzer:
        while fuzzer.poll() is None and (used := cpu_seconds(fuzzer.pid)) < seconds:
            time.sleep(1)
        stop.write_text("libFuzzer ends when this file is not empty\n")
    said = log.read_text(errors="replace")
    end = re.search(r"(?m)^#(\d+)\s+DONE\s+cov: (\d+)", said)
    if fuzzer.returncode or not end:
        print(f"{said[-6000:]}\n{program.name}: FAILED, see {log}", flush=True)
        return False
    print(f"{program.name}: {used:.0f} CPU seconds, {end[1]} inputs, {end[2]} edges", flush=True)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", type=Path)
    parser.add_argument("--minutes", type=float, required=True)
    parser.add_argument("--work", type=Path, required=True, help="keeps inputs and findings")
    options = parser.parse_args()
    subprocess.run([Path(__file__).with_name("make_seeds.py"), options.work], check=True)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        passed = list(pool.map(lambda program: fuzz(program, options.work, 60 * options.minutes),
                               options.programs))
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
