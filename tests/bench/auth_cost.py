# SPDX-License-Identifier: Apache-2.0
"""tools/dev bench --auth: the throughput with authentication, divided by that without.

The difference is a few percent, and the speed of a machine changes by more within seconds. So this
measures many pairs of short runs on one cluster. The order within a pair is random, because a fixed
order can fall into step with flushes. Background work of one run may fall into a later run.
"""

import json
import math
import random
import statistics
import sys

from cluster import Cluster

PAIRS_PER_ROUND = 100
SHORT_RUN = ("--warmup=0.04", "--seconds=0.15")


def measure_pair(cluster, workload, options):
    """Returns the calls a second without and with authentication."""
    throughput = {}
    for on in random.sample([False, True], 2):
        # Each run follows the same kind of pause, whichever run came before it.
        cluster.switch_authentication(not on)
        cluster.switch_authentication(on)
        ran = cluster.load(workload, f"--clients={options.clients}",
                           f"--connections={options.connections}", *SHORT_RUN)
        # A run without any response counts too. It has fallen into a pause of the servers.
        result = json.loads(ran.stdout) if ran.stdout else None
        if not result or result["failed"]:
            sys.exit(f"bench: {workload} failed: {ran.stderr.strip()} {ran.stdout.strip()}")
        throughput[on] = result["throughput"]
    return throughput[False], throughput[True]


def summary_of(pairs):
    """The ratio of the means, and the half width of its 95 % confidence interval."""
    without = statistics.mean(off for off, _ in pairs)
    ratio = statistics.mean(on for _, on in pairs) / without
    deviation = statistics.stdev(on - ratio * off for off, on in pairs)
    return {"pairs": len(pairs), "throughput_without": without, "ratio": ratio,
            "margin": 1.96 * deviation / without / math.sqrt(len(pairs))}


def measure(size, workload, options):
    """Each round has a new cluster. Prints the result so far after each, and returns the last."""
    pairs = []
    for _ in range(options.rounds):
        with Cluster(options.datum, size, options) as cluster:
            cluster.fill()
            cluster.add_users()
            cluster.make_first_leader()
            pairs += [measure_pair(cluster, workload, options) for _ in range(PAIRS_PER_ROUND)]
        summary = summary_of(pairs)
        print(f"{size} member(s) {workload:18} {len(pairs):5} pairs: "
              f"{summary['throughput_without']:7.0f} calls/s without authentication, with it "
              f"{summary['ratio']:.3f} +- {summary['margin']:.3f} of that", flush=True)
    return summary
