# SPDX-License-Identifier: Apache-2.0
"""tools/dev bench --real: the loads of docs/performance.md, beside etcd and a release.

In each round, all servers run a load in turn. The order changes from round to round. The table has
the median of each figure, and the median of the rounds' ratios.
"""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
from statistics import median

import timeline
from real_loads import LOADS, WITHOUT_ETCD, Outcome


def flags() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/dev bench --real", description=__doc__,
                                     allow_abbrev=False)
    add = parser.add_argument
    add("--etcd", metavar="PATH", help="also measure this etcd binary")
    add("--release", metavar="COMMIT", help="also measure this commit, or this server of Datum")
    add("--rounds", type=int, default=3, help="the runs of each load and server (%(default)s)")
    add("--only", default=",".join(LOADS), help="loads, separated by commas (%(default)s)")
    add("--seconds", type=float, default=60, help="the time of the writes (%(default)s)")
    add("--get-seconds", type=float, default=8,
        help="the time of the gets, and of the one writer (%(default)s)")
    add("--profile", action="store_true", help="also print the CPU time of each kind of thread")
    add("--directory", default="/var/tmp", help="the parent of the data directories (%(default)s)")
    add("--svg", metavar="FILE", help="plot the longest call in each second of the last round")
    for hidden in ("--datum", "--datumctl", "--load", "--slow"):
        add(hidden, help=argparse.SUPPRESS)
    add("--check-flags", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    options.only = options.only.split(",")
    for name in options.only:
        if name not in LOADS:
            parser.error(f"there is no load '{name}'")
    if min(options.seconds, options.get_seconds, options.rounds) <= 0:
        parser.error("the times and the rounds must be above 0")
    if options.etcd and not os.access(options.etcd, os.X_OK):
        parser.error(f"--etcd: {options.etcd} is no program")
    return options


def make_certificates(directory: str) -> None:
    new = ["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt",
           "ec_paramgen_curve:P-256"]
    for command in (
            ["-subj", "/CN=ca", "-keyout", "ca-key.pem", "-out", "ca.pem",
             "-addext", "keyUsage=keyCertSign"],
            ["-subj", "/O=bench", "-keyout", "key.pem", "-out", "cert.pem", "-CA", "ca.pem",
             "-CAkey", "ca-key.pem", "-addext", "subjectAltName=IP:127.0.0.1",
             "-addext", "basicConstraints=CA:FALSE"]):
        subprocess.run(new + command, cwd=directory, check=True, capture_output=True)


def run_rounds(load: str, options: argparse.Namespace) -> dict[str, list[Outcome]]:
    programs = {"datum": options.datum, "release": options.release,
                "etcd": None if load in WITHOUT_ETCD else options.etcd}
    outcomes: dict[str, list[Outcome]] = {name: [] for name in programs if programs[name]}
    for number in range(options.rounds):
        for server in reversed(outcomes) if number % 2 else outcomes:
            outcome = LOADS[load](programs[server], options)
            outcomes[server].append(outcome)
            figures = "; ".join(f"{value:.6g}" for value in outcome.figures.values())
            print(f"  {load}, {server}: {figures}; {outcome.faults} failed calls and elections",
                  *outcome.profiles if options.profile and server != "etcd" else (),
                  sep="\n    ", file=sys.stderr, flush=True)
    return outcomes


def show(load: str, outcomes: dict[str, list[Outcome]]) -> None:
    others = [server for server in outcomes if server != "datum"]
    print(f"{load:36}", *(f"{title:>10}" for title in (*outcomes, *(f"/{at}" for at in others))))
    for figure in outcomes["datum"][0].figures:
        values = {server: [run.figures[figure] for run in runs]
                  for server, runs in outcomes.items()}
        ratios = ([own / other for own, other in zip(values["datum"], values[server]) if other]
                  for server in others)
        print(f"  {figure:34}", *(f"{median(rounds or [0]):>10.2f}"
                                  for rounds in (*values.values(), *ratios)), flush=True)


def main() -> int:
    options = flags()
    if options.check_flags:
        return 0
    for signal_number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(signal_number, lambda *_: sys.exit(1))
    results: dict[str, dict[str, list[Outcome]]] = {}
    with tempfile.TemporaryDirectory() as options.tls:
        make_certificates(options.tls)
        for load in options.only:
            results[load] = run_rounds(load, options)
            show(load, results[load])
    if options.svg:
        with open(options.svg, "w", encoding="utf-8") as file:
            file.write(timeline.svg({
                load: {server: runs[-1].longest_us_by_second for server, runs in outcomes.items()}
                for load, outcomes in results.items()
                if outcomes["datum"][0].longest_us_by_second}))
    return int(any(run.faults for outcomes in results.values() for run in outcomes["datum"]))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
