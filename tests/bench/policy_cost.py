# SPDX-License-Identifier: Apache-2.0
"""tools/dev bench --policies: the throughput beside policies, divided by that without any.

No policy covers the keys of the load. The method is that of auth_cost.py.
"""

import argparse
import base64
import json
import random
import sys
import urllib.request

from auth_cost import PAIRS_PER_ROUND, SHORT_RUN, summary_of
from cluster import Cluster

POLICIES = 16


def switch_policies(cluster: Cluster, on: bool) -> None:
    for number in range(POLICIES):
        # Their first bytes lie on both sides of the load's keys.
        name = {"prefix": base64.b64encode(bytes([16 * number]) + b"/guarded/").decode()}
        request = {"policy": {**name, "syntax": True, "approvals": 1}} if on else name
        url = f"{cluster.members[0].url}/datum/v1/policy/{'set' if on else 'remove'}"
        urllib.request.urlopen(url, json.dumps(request).encode(), timeout=30).close()


def throughput(cluster: Cluster, on: bool, workload: str, options: argparse.Namespace) -> float:
    # Each run follows as many commands. Only a policy that is set can be removed.
    switch_policies(cluster, True)
    switch_policies(cluster, on)
    ran = cluster.load(workload, f"--clients={options.clients}",
                       f"--connections={options.connections}", *SHORT_RUN)
    result = json.loads(ran.stdout) if ran.stdout else None
    if not result or result["failed"]:
        sys.exit(f"bench: {workload} failed: {ran.stderr.strip()} {ran.stdout.strip()}")
    return float(result["throughput"])


def measure(size: int, workload: str, options: argparse.Namespace) -> dict[str, float]:
    """Each round has a new cluster. Prints the result so far after each, and returns the last."""
    pairs = []
    for _ in range(options.rounds):
        with Cluster(options.datum, size, options) as cluster:
            cluster.fill()
            cluster.make_first_leader()
            for _ in range(PAIRS_PER_ROUND):
                pair = {on: throughput(cluster, on, workload, options)
                        for on in random.sample([False, True], 2)}
                pairs.append((pair[False], pair[True]))
        summary: dict[str, float] = summary_of(pairs)
        print(f"{size} member(s) {workload:18} {len(pairs):5} pairs: "
              f"{summary['throughput_without']:7.0f} calls/s without policies, beside {POLICIES} "
              f"{summary['ratio']:.3f} +- {summary['margin']:.3f} of that", flush=True)
    return summary
