# SPDX-License-Identifier: Apache-2.0
"""tools/dev bench: measures throughput, latency, CPU and memory of clusters on loopback.

With --etcd PATH or --baseline PATH, each round also measures that server. With --slowed 20, the
other one is the same server, paused for 20 % of the time: this tests the measurement itself.

Each round runs a workload four times: on Datum, the other server, the other server, and Datum. The
speed of a machine changes over time, so compare only the ratios within a round.

With --crowd and --slowed, all four runs use the same cluster, because two clusters of the
same server can differ by more than the effect that is measured. --auth has its own method
(auth_cost.py).
"""

import argparse
import contextlib
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import time

import auth_cost
import plot
import policy_cost
from cluster import Cluster, Pauses

WORKLOADS = ("put", "range", "range-serializable", "mix")
MORE_WORKLOADS = ("page", "count", "watch", "keep-alive", "put-serial", "go-put", "go-range")
SAME_CLUSTER = ("crowd", "slowed")


def flags():
    parser = argparse.ArgumentParser(
        prog="tools/dev bench",
        usage="tools/dev bench [--etcd PATH | --baseline PATH | --auth | --policies | --crowd | "
              "--slowed N] [FLAGS]",
        description="put and range on clusters on loopback: throughput, p50, p99, CPU and memory",
        allow_abbrev=False)
    add = parser.add_argument
    other = parser.add_mutually_exclusive_group()
    other.add_argument("--etcd", metavar="PATH", help="also measure this etcd binary")
    other.add_argument("--baseline", metavar="PATH",
                       help="also measure this Datum server, of another commit")
    other.add_argument("--auth", action="store_true",
                       help="compare the throughput with and without authentication; a round has "
                            f"{auth_cost.PAIRS_PER_ROUND} pairs of short runs")
    other.add_argument("--policies", action="store_true",
                       help="the same with and without policies on other keys")
    other.add_argument("--crowd", action="store_true",
                       help="also measure with 16,000 calls in flight on 1,000 connections")
    other.add_argument("--slowed", type=int, metavar="PERCENT",
                       help="also measure with members that are paused for this part of the time")
    add("--clients", type=int, default=256,
        help="number of clients, with one call at a time each (%(default)s)")
    add("--connections", type=int, default=16,
        help="number of connections, spread over the members (%(default)s)")
    add("--key-size", type=int, default=16, help="size of a key in bytes (%(default)s)")
    add("--value-size", type=int, default=256, help="size of a value in bytes (%(default)s)")
    add("--random-values", action="store_true",
        help="values that cannot be compressed, instead of one repeated byte")
    add("--keys", type=int, default=10000, help="number of keys (%(default)s)")
    add("--seconds", type=float, default=3, help="measured time of each workload (%(default)s)")
    add("--members", default="1,3", help="cluster sizes, separated by commas (%(default)s)")
    add("--rounds", type=int, default=1, help="repetitions of the whole run (%(default)s)")
    add("--workloads", default=",".join(WORKLOADS),
        help="separated by commas; mix is 90 percent range and 10 percent put; also " +
             ", ".join(MORE_WORKLOADS) + "; put-serial has one client (%(default)s)")
    add("--benchmark", metavar="PATH", help="etcd's tool `benchmark`, for go-put and go-range")
    add("--perf", metavar="DIRECTORY", help="record each run with `perf` into this directory")
    add("--profile", action="store_true",
        help="also print the CPU time a call of each kind of thread")
    add("--directory", default="/var/tmp", help="the parent of the data directories (%(default)s)")
    add("--svg", metavar="FILE", help="draw the medians of both servers")
    add("--json", action="store_true", help="print the results as JSON in the last line")
    for hidden in ("--datum", "--load"):
        add(hidden, help=argparse.SUPPRESS)
    add("--check-flags", action="store_true", help=argparse.SUPPRESS)
    return checked(parser, parser.parse_args())


def checked(parser, options):
    try:
        options.members = [int(number) for number in options.members.split(",")]
    except ValueError:
        parser.error(f"--members wants numbers with commas, not '{options.members}'")
    options.workloads = options.workloads.split(",")
    for workload in options.workloads:
        if workload not in WORKLOADS + MORE_WORKLOADS:
            parser.error(f"there is no workload '{workload}'")
        if workload.startswith("go-") and not options.benchmark:
            parser.error(f"{workload} needs --benchmark")
        if (options.auth or options.policies) and workload in ("put-serial", "go-put", "go-range"):
            parser.error(f"{workload} does not work with --auth or --policies")
    if (options.auth or options.policies) and (options.perf or options.profile):
        parser.error("--perf and --profile do not work with --auth or --policies")
    if options.perf and not (shutil.which("perf") and os.path.isdir(options.perf)):
        parser.error("--perf needs a directory, and perf (apt-get install linux-perf)")
    for name in ("clients", "connections", "key_size", "value_size", "keys", "seconds", "rounds"):
        if getattr(options, name) <= 0:
            parser.error(f"--{name.replace('_', '-')} must be above 0")
    if min(options.members) < 1:
        parser.error("--members must be above 0")
    if options.slowed is not None and not 0 < options.slowed < 100:
        parser.error("--slowed must be from 1 to 99")
    options.other_name = next((name for name in ("etcd", *SAME_CLUSTER)
                               if getattr(options, name)), "baseline")
    options.other = (options.datum if options.other_name in SAME_CLUSTER
                     else options.etcd or options.baseline)
    if options.svg and (not options.other or len(options.members) > 1):
        parser.error("--svg needs another server, and one cluster size")
    if options.other and not os.access(options.other, os.X_OK):
        parser.error(f"--{options.other_name}: {options.other} is no program")
    return options


@contextlib.contextmanager
def recorded(cluster, path):
    pids = ",".join(str(member.process.pid) for member in cluster.members)
    with subprocess.Popen(["perf", "record", "--quiet", "--freq=999", f"--pid={pids}",
                           f"--output={path}"]) as perf:
        try:
            yield
        finally:
            perf.send_signal(signal.SIGINT)


def run_leg(name, cluster, workload, options):
    clients = (16_000, 1_000) if name == "crowd" else (options.clients, options.connections)
    with contextlib.ExitStack() as beside:
        if name == "slowed":
            beside.enter_context(Pauses(cluster.members, options.slowed))
        if options.perf:
            beside.enter_context(recorded(cluster, f"{options.perf}/{name}-{workload}.data"))
        result = cluster.measure(workload, *clients)
    print_result(name, len(cluster.members), workload, result)
    if options.profile:
        print_profile(result)
    return result


def run_rounds(size, options):
    """Returns the legs of each round. A leg is a pair: a name, and the results by workload."""
    order = ["datum", *([options.other_name, options.other_name, "datum"] if options.other else [])]
    rounds = [[(name, {}) for name in order] for _ in range(options.rounds)]
    with contextlib.ExitStack() as running:
        def start(program):
            cluster = running.enter_context(Cluster(program, size, options))
            cluster.fill()
            return cluster

        ours = start(options.datum)
        needs_other = options.other and options.other_name not in SAME_CLUSTER
        other = start(options.other) if needs_other else ours
        for legs in rounds:
            for workload in options.workloads:
                for name, results in legs:
                    cluster = ours if name == "datum" else other
                    results[workload] = run_leg(name, cluster, workload, options)
    return rounds


def print_header():
    print(f"{'':8} {'members':>7}  {'workload':18} {'calls/s':>9} {'p50 ms':>7} {'p99 ms':>8} "
          f"{'p99.9':>7} {'failed':>6}  {'CPU us/call':>11} {'B written':>9}  "
          f"{'CPU s, each member':20}  {'peak RSS MiB, each':18}", flush=True)


def print_result(name, size, workload, result):
    cpu = " ".join(f"{seconds:.2f}" for seconds in result["cpu_seconds"])
    rss = " ".join(f"{size_bytes / 2**20:.0f}" for size_bytes in result["peak_rss_bytes"])
    note = f"  ({result['empty']} answers without a value)" if result["empty"] else ""
    print(f"{name:8} {size:>7}  {workload:18} {result['throughput']:>9.0f} "
          f"{result['p50_us'] / 1000:>7.2f} {result['p99_us'] / 1000:>8.2f} "
          f"{result['p999_us'] / 1000:>7.1f} {result['failed']:>6}  "
          f"{result['cpu_us_per_call']:>11.1f} {result['written_bytes_per_call']:>9}  "
          f"{cpu:20}  {rss:18}{note}", flush=True)


def print_profile(result):
    threads = sorted(result["thread_cpu_us_per_call"].items(), key=lambda item: -item[1])
    for name, time_us in threads:
        if time_us >= 0.05:
            print(f"{'':19}{name:18} {time_us:>9.2f} us CPU a call")


def ratio_of_round(legs, workload, figure):
    ours = statistics.mean(leg[workload][figure] for name, leg in legs if name == "datum")
    theirs = statistics.mean(leg[workload][figure] for name, leg in legs if name != "datum")
    return ours / theirs if theirs else 0.0


def shown(ratio):
    """Events of watches have no latency."""
    return f"{ratio:.2f}" if ratio else "-"


def print_ratios(rounds, options):
    """Prints and returns {members: {workload: {figure: median of all rounds}}}."""
    ratios = {}
    print(f"\nratios datum / {options.other_name} (each round's, then their median)")
    for size in options.members:
        for workload in options.workloads:
            row = {}
            for figure in ("throughput", "p50_us", "p99_us", "cpu_us_per_call"):
                row[figure] = [round(ratio_of_round(legs, workload, figure), 3)
                               for legs in rounds[size]]
            ratios.setdefault(size, {})[workload] = {
                figure: round(statistics.median(values), 3) for figure, values in row.items()}
            each = " ".join(f"{value:.2f}" for value in row["throughput"])
            medians = ratios[size][workload]
            print(f"  {size} member(s) {workload:18} throughput {medians['throughput']:.2f} "
                  f"({each}), p50 {shown(medians['p50_us'])}, p99 {shown(medians['p99_us'])}, "
                  f"server CPU a call {medians['cpu_us_per_call']:.2f}", flush=True)
    return ratios


def medians_of(rounds, name, workloads):
    """The median of each figure over all runs of one server."""
    runs = [leg for legs in rounds for leg_name, leg in legs if leg_name == name]
    return {workload: {figure: statistics.median(run[workload][figure] for run in runs)
                       for figure in ("throughput", "p50_us", "p99_us", "p999_us",
                                      "cpu_us_per_call")}
            for workload in workloads}


def draw(rounds, options):
    names = ("datum", options.other_name)
    subtitle = (f"{options.members[0]} members on one machine, {options.clients} calls in flight, "
                f"{options.keys} keys, values of {options.value_size} B")
    with open(options.svg, "w", encoding="utf-8") as file:
        file.write(plot.svg({name: medians_of(rounds[options.members[0]], name, options.workloads)
                             for name in names}, names, options.workloads, subtitle))


def main():
    options = flags()
    if options.check_flags:
        return 0
    for signal_number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(signal_number, lambda *_: sys.exit(1))
    if options.auth or options.policies:
        cost = auth_cost if options.auth else policy_cost
        ratios = {size: {workload: cost.measure(size, workload, options)
                         for workload in options.workloads} for size in options.members}
        if options.json:
            print(json.dumps({"ratios": ratios}))
        return 0
    print(f"{options.clients} calls in flight on {options.connections} connections to all "
          f"members, {options.keys} keys of {options.key_size} B, "
          f"{'random' if options.random_values else 'compressible'} values of "
          f"{options.value_size} B, {options.seconds:g} s each after 0.5 s of warm-up, "
          f"{options.rounds} round(s)")
    print_header()
    rounds = {size: run_rounds(size, options) for size in options.members}
    ratios = print_ratios(rounds, options) if options.other else {}
    if options.svg:
        draw(rounds, options)
    failed = sum(leg[workload]["failed"] for legs in rounds.values() for round_ in legs
                 for _, leg in round_ for workload in options.workloads)
    if failed:
        print(f"{failed} calls failed")
    if options.json:
        print(json.dumps({
            "at": int(time.time()), "cores": os.cpu_count(),
            "options": {name: getattr(options, name) for name in (
                "clients", "connections", "key_size", "value_size", "random_values", "keys",
                "seconds", "rounds")},
            "rounds": {size: [[{"server": name, **leg} for name, leg in legs] for legs in list_]
                       for size, list_ in rounds.items()},
            "ratios": ratios}))
    return 1 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
