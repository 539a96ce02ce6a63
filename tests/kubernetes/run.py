# SPDX-License-Identifier: Apache-2.0
"""Runs scenarios with the chart. `tools/dev kubernetes` starts it in new namespaces."""

import argparse
import importlib
import os
import shutil
import signal
import sys
import tempfile
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import scenario
from release import Release
from world import World


def passes(world: World, name: str) -> bool:
    began = time.monotonic()
    with closing(Release(world, name, argo=name.endswith("-argo"))) as release:
        try:
            scenario.ALL[name](release)
        except Exception:  # noqa: BLE001 (the other scenarios go on)
            print(f"FAILED {name}\n{traceback.format_exc()}"
                  f"the writer's last failure: {release.writer.last_failure}")
            return False
    print(f"passed {name:24} {time.monotonic() - began:4.0f} s "
          f"{len(release.writer.acknowledged):5} writes, pauses: {' '.join(release.pauses)}")
    return True


def run_all(world: World, names: list[str], jobs: int) -> bool:
    broken = threading.Event()

    def on_exception(arguments: threading.ExceptHookArgs) -> None:
        traceback.print_exception(arguments.exc_value)
        broken.set()

    threading.excepthook = on_exception
    print("A pause is the longest time without a write in one step, in seconds. Steps in brackets "
          "have downtime.")
    results = list(ThreadPoolExecutor(jobs).map(lambda name: passes(world, name), names))
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    if len(names) == len(scenario.ALL) and world.headings_left:
        print(f"no scenario has run the commands under {sorted(world.headings_left)}")
        return False
    return all(results) and not broken.is_set()


def main() -> int:
    for file in sorted(Path(__file__).parent.glob("*_scenarios.py")):
        importlib.import_module(file.stem)
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--packages", type=Path, help="as built")
    parser.add_argument("--old-packages", type=Path, help="those of 0.2.0")
    parser.add_argument("--definition", type=Path, action="append", help="a CRD")
    parser.add_argument("--jobs", type=int, default=4, help="scenarios that run at the same time")
    parser.add_argument("--feature-gates", default="", help="for the control plane")
    parser.add_argument("--list", action="store_true", help="only print the names")
    parser.add_argument("parts", nargs="*", default=[""], help="parts of the scenarios' names")
    options = parser.parse_intermixed_args()
    for part in options.parts:
        if not any(part in name for name in scenario.ALL):
            parser.error(f"no scenario has '{part}' in its name")
    names = [name for name in scenario.ALL if any(part in name for part in options.parts)]
    if options.list:
        print("\n".join(names))
        return 0
    if os.getpid() != 1:
        parser.error("it needs its own namespaces; use tools/dev kubernetes")

    # The first process of a namespace gets only the signals that it handles.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    work = Path(tempfile.mkdtemp(prefix="datum-kubernetes-"))
    print(f"The logs are in {work}. They stay after a failure.")
    # The user's proxies, clusters and credentials must not count.
    paths = {name: os.environ[name] for name in ("PATH", "PYTHONPATH")}
    os.environ.clear()
    os.environ.update(paths, HOME=str(work), KUBECONFIG=os.devnull)
    os.umask(0o022)
    with closing(World(work, options.packages, options.old_packages, options.definition,
                       options.feature_gates)) as world:
        if not run_all(world, names, options.jobs):
            return 1
    shutil.rmtree(work, ignore_errors=True)
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        os._exit(130)  # sys.exit would wait for all scenarios
