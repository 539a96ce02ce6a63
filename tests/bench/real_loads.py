# SPDX-License-Identifier: Apache-2.0
"""The loads of tools/dev bench --real. Each starts new members, and returns figures."""

import argparse
import base64
import json
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import Any

from cluster import COMPACT_SECONDS, Cluster, post

MEMBERS = 3
CONNECTIONS = 15
KEY_BYTES = 16
MIB = 1 << 20


@dataclass
class Outcome:
    figures: dict[str, float]
    # Failed calls and elections.
    faults: int = 0
    longest_us_by_second: list[int] = field(default_factory=list)
    # The CPU time of each kind of thread.
    profiles: list[str] = field(default_factory=list)


def settings(options: argparse.Namespace, keys: int, value_bytes: int) -> argparse.Namespace:
    return argparse.Namespace(**vars(options), keys=keys, key_size=KEY_BYTES,
                              value_size=value_bytes, random_values=True)


def term_of(cluster: Cluster) -> int:
    return max(int(post(member, "maintenance/status")["raftTerm"]) for member in cluster.members)


def revision_of(cluster: Cluster) -> int:
    return int(post(cluster.members[0], "kv/range", key=encoded("none"))["header"]["revision"])


def encoded(key: str) -> str:
    return base64.b64encode(key.encode()).decode()


def disk_mib(cluster: Cluster) -> float:
    sizes = []
    for directory in filter(Path.is_dir, Path(cluster.directory).iterdir()):
        blocks = 0
        with suppress(FileNotFoundError):
            for path in directory.rglob("*"):
                with suppress(FileNotFoundError):
                    blocks += path.stat().st_blocks
        sizes.append(512 * blocks / MIB)
    return max(sizes)


def memory_mib(cluster: Cluster, kind: str) -> float:
    return float(max(member.memory_bytes(kind) for member in cluster.members) / MIB)


def profile_of(kind: str, result: dict[str, Any]) -> str:
    threads = sorted(result["thread_cpu_us_per_call"].items(), key=lambda at: -at[1])
    times = ", ".join(f"{name} {time:.1f}" for name, time in threads if time >= 0.05)
    client = 1e6 * result["client_cpu_seconds"] / result["calls"]
    return f"us CPU a {kind}: {result['cpu_us_per_call']:.1f} ({times}); the generator {client:.1f}"


def lasting(program: str, options: argparse.Namespace, *, value_bytes: int, keys: int, clients: int,
            rate: int = 0, tls: bool = False, memory_bytes: int = 0,
            delays: tuple[str, ...] = ()) -> Outcome:
    """Writes all keys, repeats Txn{compare mod_revision, put}, and then sends linearizable gets."""
    chosen = settings(options, keys, value_bytes)
    limit = [f"--memory-bytes={memory_bytes}"] if memory_bytes else []
    slow = [options.slow, *delays] if delays else []
    with Cluster(program, MEMBERS, chosen, options.tls if tls else "", limit, slow) as cluster:
        cluster.fill()
        cluster.make_first_leader()
        term = term_of(cluster)
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(cluster.measure, "txn", clients, CONNECTIONS, f"--rate={rate}")
            disk = 0.0
            while not wait([running], timeout=1).done:
                disk = max(disk, disk_mib(cluster))
            txn = running.result()
        outcome = Outcome({
            "Txn/s": txn["throughput"], "longest call, ms": txn["max_us"] / 1000,
            "bytes written per byte":
                txn["written_bytes_per_call"] / MEMBERS / (KEY_BYTES + value_bytes),
            "peak disk, MiB": disk,
        }, txn["failed"], txn["longest_us_by_second"], [profile_of("Txn", txn)])
        if not rate:
            chosen.seconds = options.get_seconds
            get = cluster.measure("range", clients, CONNECTIONS)
            outcome.figures["get/s"] = get["throughput"]
            outcome.figures["longest call, ms"] = max(txn["max_us"], get["max_us"]) / 1000
            outcome.faults += get["failed"] + get["empty"]
            outcome.profiles.append(profile_of("get", get))
        outcome.figures["peak memory, MiB"] = memory_mib(cluster, "VmHWM")
        outcome.faults += term_of(cluster) - term
    return outcome


def one_writer(program: str, options: argparse.Namespace) -> Outcome:
    chosen = settings(options, 10_000, 256)
    chosen.seconds = options.get_seconds
    with Cluster(program, MEMBERS, chosen) as cluster:
        cluster.fill()
        cluster.make_first_leader()
        put = cluster.measure("put", 1, 1)
    return Outcome({"put/s": put["throughput"]}, put["failed"], profiles=[profile_of("put", put)])


def small(program: str, options: argparse.Namespace) -> Outcome:
    """Empty and idle members, and the same members a minute after a burst."""
    idle_seconds = 20
    with Cluster(program, MEMBERS, settings(options, 5_000, 1024)) as cluster:
        # The work of the start ends.
        time.sleep(15)
        before = [member.thread_cpu_us() for member in cluster.members]
        time.sleep(idle_seconds)
        idle = max((member.thread_cpu_us() - earlier
                    for member, earlier in zip(cluster.members, before)), key=lambda at: at.total())
        figures = {
            "empty: memory, MiB": memory_mib(cluster, "VmRSS"),
            "empty: disk, MiB": disk_mib(cluster),
            "idle: threads": max(len(list(Path(f"/proc/{member.pid}/task").iterdir()))
                                 for member in cluster.members),
            "idle: % of a core": idle.total() / idle_seconds / 10_000,
        }
        burst = cluster.run("put", 64, CONNECTIONS, "--count=100000")
        post(cluster.members[0], "kv/compaction", revision=revision_of(cluster))
        time.sleep(60)
        figures["after a burst: memory, MiB"] = memory_mib(cluster, "VmRSS")
        figures["after a burst: disk, MiB"] = disk_mib(cluster)
    times = ", ".join(f"{name} {time / idle_seconds:.0f}" for name, time in idle.most_common())
    return Outcome(figures, burst["failed"], profiles=[f"us CPU an idle second: {times}"])


def documents(program: str, options: argparse.Namespace) -> Outcome:
    with Cluster(program, MEMBERS, settings(options, 1, 1)) as cluster:
        cluster.make_first_leader()
        ran = cluster.load("documents", "--rate=1000", "--warmup=2",
                           f"--compact_seconds={COMPACT_SECONDS}")
    if ran.returncode != 0:
        raise RuntimeError(f"the load has failed: {ran.stderr}")
    answers, events = (json.loads(line) for line in ran.stdout.splitlines())
    figures = {f"{name}, {quantile}, ms": report[f"{quantile.replace('.', '')}_us"] / 1000
               for name, report in (("answer", answers), ("event", events))
               for quantile in ("p50", "p99", "p99.9")}
    return Outcome(figures, answers["failed"] + events["failed"], answers["longest_us_by_second"])


def old_revision(program: str, options: argparse.Namespace) -> Outcome:
    """Reads 500 keys at old revisions, after 190,000 keys between them have come and gone."""
    kept, between = 500, 380
    with Cluster(program, 1, settings(options, kept * between, 256)) as cluster:
        member = cluster.members[0]
        names = [str(number).zfill(KEY_BYTES) for number in range(0, kept * between + 1, between)]
        # The start has written one key.
        post(member, "kv/deleterange", key=encoded("0"), range_end=encoded("1"))
        for name in names[:-1]:
            post(member, "kv/put", key=encoded(name[:-1]), value=encoded("v" * 256))
        before = revision_of(cluster)
        cluster.fill()
        full = revision_of(cluster)
        for name, following in pairwise(names):
            post(member, "kv/deleterange", key=encoded(name), range_end=encoded(following[:-1]))
        time.sleep(3)
        outcome = Outcome({})
        for figure, revision, count in (("before the others came, ms", before, kept),
                                        ("a page while they were there, ms", full,
                                         kept + kept * between)):
            began = time.monotonic()
            answer = post(member, "kv/range", key=encoded("0"), range_end=encoded("1"),
                          revision=revision, limit=kept)
            outcome.figures[figure] = 1000 * (time.monotonic() - began)
            outcome.faults += (len(answer["kvs"]), int(answer["count"])) != (kept, count)
    return outcome


def backup(program: str, options: argparse.Namespace) -> Outcome:
    """Saves 100,000 keys of a compaction, and the million changes after it."""
    with Cluster(program, 1, settings(options, 100_000, 256)) as cluster:
        cluster.fill()
        post(cluster.members[0], "kv/compaction", revision=revision_of(cluster))
        for _ in range(10):
            cluster.fill()
        began = time.monotonic()
        subprocess.run([options.datumctl, f"--endpoints={cluster.members[0].endpoint}", "snapshot",
                        "save", f"{cluster.directory}/backup"], check=True, capture_output=True)
        return Outcome({"snapshot save, s": time.monotonic() - began})


LOADS: dict[str, Callable[[str, argparse.Namespace], Outcome]] = {
    "small": small,
    # etcd reaches this rate too, so both servers have the same history.
    "256B-paced": partial(lasting, value_bytes=256, keys=300_000, clients=480, rate=4_000),
    "256B": partial(lasting, value_bytes=256, keys=300_000, clients=480),
    "4KiB": partial(lasting, value_bytes=4096, keys=200_000, clients=240),
    "100KB": partial(lasting, value_bytes=100_000, keys=3_000, clients=30),
    "4KiB-tls": partial(lasting, value_bytes=4096, keys=200_000, clients=240, tls=True),
    "2GiB-in-256MiB": partial(lasting, value_bytes=8192, keys=262_144, clients=240,
                              memory_bytes=256 * MIB),
    # As in one cloud region. It has fewer keys, because the fill waits for each sync.
    "256B-cloud": partial(lasting, value_bytes=256, keys=30_000, clients=480,
                          delays=("--fsync=5ms", "--round-trip=2ms")),
    "one-writer": one_writer,
    "documents": documents,
    "old-revision": old_revision,
    "backup": backup,
}
# etcd has no flag that limits its memory.
WITHOUT_ETCD = {"2GiB-in-256MiB"}
