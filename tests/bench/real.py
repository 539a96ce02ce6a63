# SPDX-License-Identifier: Apache-2.0
"""tools/dev bench --real: lasting loads with values that do not compress, beside etcd.

For each load, both servers run in turn on three new members. All keys are written first. Then the
clients repeat Txn{compare mod_revision, put}, with a compaction every 10 s. Linearizable gets
follow.
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import timeline
from cluster import Cluster, post

Result = dict[str, Any]

MEMBERS = 3
CONNECTIONS = 15
KEY_BYTES = 16


@dataclass(frozen=True)
class Load:
    value_bytes: int
    keys: int
    clients: int
    tls: bool = False
    # Datum's --memory-bytes. A load with a limit does not run on etcd.
    memory_bytes: int = 0
    # Flags of tests/go/cmd/slow.
    delays: tuple[str, ...] = ()


LOADS = {
    "256B": Load(256, 300_000, 480),
    "4KiB": Load(4096, 200_000, 240),
    "100KB": Load(100_000, 3_000, 30),
    "4KiB-tls": Load(4096, 200_000, 240, tls=True),
    "2GiB-in-256MiB": Load(8192, 262_144, 240, memory_bytes=256 << 20),
    # As in one cloud region. It has fewer keys, because the fill waits for each sync.
    "256B-cloud": Load(256, 30_000, 480, delays=("--fsync=5ms", "--round-trip=2ms")),
}


def flags() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/dev bench --real", description=__doc__,
                                     allow_abbrev=False)
    add = parser.add_argument
    add("--etcd", metavar="PATH", help="also measure this etcd binary")
    add("--only", default=",".join(LOADS), help="loads, separated by commas (%(default)s)")
    add("--seconds", type=float, default=60, help="the time of the Txns (%(default)s)")
    add("--get-seconds", type=float, default=8, help="the time of the gets (%(default)s)")
    add("--profile", action="store_true", help="also print the CPU time of each kind of thread")
    add("--directory", default="/var/tmp", help="the parent of the data directories (%(default)s)")
    add("--svg", metavar="FILE", default="latency.svg",
        help="the plot of the longest call in each second (%(default)s)")
    add("--json", action="store_true", help="print the results as JSON in the last line")
    for hidden in ("--datum", "--load", "--slow"):
        add(hidden, help=argparse.SUPPRESS)
    add("--check-flags", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    options.only = options.only.split(",")
    for name in options.only:
        if name not in LOADS:
            parser.error(f"there is no load '{name}'")
    if min(options.seconds, options.get_seconds) <= 0:
        parser.error("the times must be above 0")
    if options.etcd and not os.access(options.etcd, os.X_OK):
        parser.error(f"--etcd: {options.etcd} is no program")
    return options


def make_certificates(directory: str) -> None:
    new = ["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt",
           "ec_paramgen_curve:P-256"]
    for command in (
            ["-subj", "/CN=ca", "-keyout", "ca-key.pem", "-out", "ca.pem"],
            ["-subj", "/O=bench", "-keyout", "key.pem", "-out", "cert.pem", "-CA", "ca.pem",
             "-CAkey", "ca-key.pem", "-addext", "subjectAltName=IP:127.0.0.1",
             "-addext", "basicConstraints=CA:FALSE"]):
        subprocess.run(new + command, cwd=directory, check=True, capture_output=True)


def term_of(cluster: Cluster) -> int:
    return max(int(post(member, "maintenance/status")["raftTerm"]) for member in cluster.members)


def disk_bytes(directory: Path) -> int:
    blocks = 0
    for path in directory.rglob("*"):
        with suppress(FileNotFoundError):
            blocks += path.stat().st_blocks
    return 512 * blocks


def measure(program: str, load: Load, options: argparse.Namespace, tls: str) -> Result:
    settings = argparse.Namespace(**vars(options), keys=load.keys, key_size=KEY_BYTES,
                                  value_size=load.value_bytes, random_values=True)
    limit = [f"--memory-bytes={load.memory_bytes}"] if load.memory_bytes else []
    slow = [options.slow, *load.delays] if load.delays else []
    with Cluster(program, MEMBERS, settings, tls if load.tls else "", limit, slow) as cluster:
        cluster.fill()
        cluster.make_first_leader()
        term = term_of(cluster)
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(cluster.measure, "txn", load.clients, CONNECTIONS)
            disk = 0
            while not wait([running], timeout=1).done:
                disk = max(disk, disk_bytes(Path(cluster.directory, "n1")))
            txn = running.result()
        settings.seconds = options.get_seconds
        get = cluster.measure("range", load.clients, CONNECTIONS)
        elections = term_of(cluster) - term
    return {"txn": txn, "get": get, "elections": elections, "disk_mib": disk >> 20,
            "failed": txn["failed"] + get["failed"] + get["empty"],
            "longest_ms": max(txn["max_us"], get["max_us"]) / 1000,
            "written_per_byte":
                txn["written_bytes_per_call"] / MEMBERS / (KEY_BYTES + load.value_bytes),
            "memory_mib": max(get["peak_rss_bytes"]) >> 20}


def show(load: str, server: str, result: Result, profile: bool) -> None:
    txn, get = result["txn"], result["get"]
    print(f"{load:15}{server:6}{txn['throughput']:>9.0f}{get['throughput']:>9.0f}"
          f"{txn['p99_us'] / 1000:>12.1f}{result['longest_ms']:>12.0f}{result['failed']:>8}"
          f"{result['elections']:>11}{result['written_per_byte']:>14.2f}"
          f"{result['memory_mib']:>10}{result['disk_mib']:>10}", flush=True)
    for kind in ("txn", "get") if profile and server == "datum" else ():
        threads = sorted(result[kind]["thread_cpu_us_per_call"].items(), key=lambda at: -at[1])
        client = 1e6 * result[kind]["client_cpu_seconds"] / result[kind]["calls"]
        times = ", ".join(f"{name} {time:.1f}" for name, time in threads if time >= 0.05)
        print(f"  us CPU a {kind}: {times}; the load generator {client:.1f}", flush=True)


def main() -> int:
    options = flags()
    if options.check_flags:
        return 0
    for signal_number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(signal_number, lambda *_: sys.exit(1))
    print(f"{'':21}{'Txn/s':>9}{'get/s':>9}{'Txn p99 ms':>12}{'longest ms':>12}{'failed':>8}"
          f"{'elections':>11}{'written/byte':>14}{'peak MiB':>10}{'disk MiB':>10}", flush=True)
    results: dict[str, dict[str, Result]] = {}
    with tempfile.TemporaryDirectory() as tls:
        make_certificates(tls)
        for name in options.only:
            results[name] = row = {}
            etcd = None if LOADS[name].memory_bytes else options.etcd
            for server, program in (("datum", options.datum), ("etcd", etcd)):
                if program:
                    row[server] = measure(program, LOADS[name], options, tls)
                    show(name, server, row[server], options.profile)
            if etcd:
                txn, get = (row["datum"][kind]["throughput"] / row["etcd"][kind]["throughput"]
                            for kind in ("txn", "get"))
                print(f"{name:15}{'ratio':6}{txn:>9.2f}{get:>9.2f}", flush=True)
    with open(options.svg, "w", encoding="utf-8") as file:
        file.write(timeline.svg({
            name: {server: result["txn"]["longest_us_by_second"] for server, result in row.items()}
            for name, row in results.items()}))
    print(f"the plot is in {os.path.abspath(options.svg)}")
    if options.json:
        print(json.dumps(results))
    return int(any(row["datum"]["failed"] or row["datum"]["elections"] for row in results.values()))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
