# SPDX-License-Identifier: Apache-2.0
"""Upgrades that restart pods while another pod is down."""

import re
import time
from concurrent.futures import Future, ThreadPoolExecutor

from commands import until
from release import Release
from scenario import scenario

FIX = "resources.limits.memory=2Gi"


def uid(release: Release, pod: str) -> str:
    return str(release.pods().get(pod, {}).get("metadata", {}).get("uid"))


def await_fix(release: Release, pod: str) -> None:
    until(f"{pod} has the new limit", lambda: any(
        one["spec"]["containers"][0]["resources"]["limits"]["memory"] == "2Gi"
        for name, one in release.pods().items() if name == pod))


def check_no_restart(release: Release, uids: set[str]) -> None:
    # The controller deletes a pod within a fraction of this time.
    time.sleep(5)
    release.writer.await_writes()
    assert uids <= release.uids("pods"), (
        f"a pod of the quorum was deleted: no write for {release.writer.longest_pause:.1f} s")


def refusal(release: Release, *values: str) -> str:
    """The error of the upgrade, or an empty text."""
    try:
        release.upgrade(*values)
    except AssertionError as error:
        return str(error)
    return ""


@scenario("helm", "argo")
def lowest_pod_down(release: Release) -> None:
    release.install()
    release.check()
    quorum = {uid(release, "datum-1"), uid(release, "datum-2")}
    release.take_down("datum-0")
    release.upgrade("readers=1")
    steps: Future[object]
    with ThreadPoolExecutor(1) as operator:
        if release.argo:
            steps = operator.submit(release.follow, "Upgrade while a pod is down")
        else:
            message = refusal(release, FIX)
            check_no_restart(release, quorum)
            assert "datum-0 is not ready" in message, message
            printed = "\n".join(re.findall(r"(?m)^  +((?:kubectl|helm) .*)", message))
            steps = operator.submit(release.sh, printed.replace(
                "helm upgrade ...", f'helm upgrade datum "$CHART" --reuse-values --set {FIX}'))
        try:
            await_fix(release, "datum-0")
            check_no_restart(release, quorum)
        finally:
            release.bring_up("datum-0")
        steps.result()
    release.check(3, 1)
    assert not quorum & release.uids("pods"), "the rollout has left out a pod"


@scenario("helm")
def highest_pod_down(release: Release) -> None:
    release.install()
    release.check()
    quorum = {uid(release, "datum-0"), uid(release, "datum-1")}
    release.take_down("datum-2")
    release.upgrade(FIX)
    await_fix(release, "datum-2")
    check_no_restart(release, quorum)
    release.bring_up("datum-2")
    release.check()
