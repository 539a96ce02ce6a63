# SPDX-License-Identifier: Apache-2.0
"""Steps that the scenarios with lost data share."""

import json
import time

from commands import until
from release import Release

PODS = ("datum-0", "datum-1", "datum-2")


def check_waiting(release: Release, *pods: str, advice: str = "restore.from") -> None:
    """The pods must say how to go on, and must not form a cluster."""
    until(f"the logs have '{advice}'", lambda: all(advice in release.log(pod) for pod in pods))
    written = len(release.writer.acknowledged)
    # A new cluster needs a fraction of this time.
    for _ in range(10):
        time.sleep(1)
        assert not any(map(release.serves, pods)), "a pod serves without the data"
    assert len(release.writer.acknowledged) == written


def revision_of_backup(release: Release, name: str, pod: str = "datum-0") -> int:
    status = release.datumctl("snapshot", "status", "-w", "json", f"/var/backups/datum/{name}",
                              pod=pod)
    return int(json.loads(status)["revision"])


def check_restored(release: Release, revision: int, readers: int = 0) -> dict[str, int]:
    """The cluster must have the writes up to the revision, and none of the rest. Returns those."""
    release.settle(3 + readers)
    dropped = release.writer.forget(revision)
    assert min(release.writer.acknowledged.values()) <= revision, "the source has no writes"
    release.check(3, readers, downtime=True)
    for pod in release.pods():
        assert not dropped.keys() & release.keys(pod), f"{pod} has writes from after the source"
    return dropped
