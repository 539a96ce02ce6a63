# SPDX-License-Identifier: Apache-2.0
"""Changes of the number of members, and of the size of their volumes."""

from commands import refused, until
from release import Release
from scenario import scenario


@scenario("helm", "argo")
def scale(release: Release) -> None:
    release.install("members=1")
    release.check(1)
    release.upgrade("members=3")
    release.check(3)
    release.follow("Scale")
    release.check(5)
    claims = release.uids("persistentvolumeclaims")
    for members in (3, 5, 1):
        release.upgrade(f"members={members}")
        release.check(members, downtime=members == 1)
    assert release.uids("persistentvolumeclaims") == claims


@scenario("helm")
def scale_back(release: Release) -> None:
    release.install("members=1")
    release.check(1)
    release.upgrade("members=3")
    release.check(3)
    release.take_down("datum-0")
    with refused("scale-down"):
        release.upgrade("members=1")
    assert any("quorum" in log.read_text() for log in release.home.glob("*scale-down*.log"))
    # The hook has known that pods are ready, so silence would have stopped it too.
    assert "--initial-cluster-state=existing" in release.sh("kubectl get jobs -o yaml")
    release.writer.await_writes()
    release.bring_up("datum-0")
    release.check(3)
    release.sh("helm rollback datum 1")
    release.check(1, downtime=True)


@scenario("helm")
def scale_without_hook(release: Release) -> None:
    release.install("members=5", "scaleDownJob.enabled=false")
    release.check(5)
    release.upgrade("members=3")
    release.check(3)
    with refused("would lose the quorum"):
        release.upgrade("members=1")
    release.sh('helm upgrade datum "$CHART" --reuse-values --no-hooks '
               "--set members=1,scaleDownJob.enabled=true")
    until("two pods are gone", lambda: len(release.pods()) == 1)
    until("the last pod names the way out", lambda: "members=3" in release.log("datum-0"))
    release.upgrade("members=3")
    release.check(3, downtime=True)


@scenario("helm")
def cached_names(release: Release) -> None:
    """DNS gives a pod's old address, or none, for 30 s after its start."""
    release.install()
    release.check()
    release.upgrade("members=5")
    release.check(5)


@scenario("argo")
def sync_without_quorum(release: Release) -> None:
    """The hook must not stop a change that may be the repair."""
    release.install()
    release.check()
    release.take_down("datum-1", "datum-2")
    release.upgrade("resources.limits.memory=2Gi")
    release.bring_up("datum-1", "datum-2")
    release.check(downtime=True)


@scenario("kubectl")
def scale_by_plain(release: Release) -> None:
    # kubectl does not wait for the hook, so the pods may go before their members.
    for members in (3, 3, 5, 3):
        release.sh(f'helm template datum "$CHART" --set image.repository=datum,members={members} |'
                   "kubectl apply -f-")
        release.check(members)
    release.sh("kubectl wait --for=condition=Complete jobs --all")


@scenario("helm", "argo")
def readers(release: Release) -> None:
    release.install()
    release.check()
    voters = {pod["metadata"]["uid"] for pod in release.pods().values()}
    release.follow("Read replicas")
    release.check(3, 2)
    release.writer.host = f"datum-readers.{release.namespace}.svc"
    release.upgrade("readers=1")
    release.check(3, 1)
    release.writer.host = f"datum.{release.namespace}.svc"
    for count in (0, 2):
        release.upgrade(f"readers={count}")
        release.check(3, count)
    assert voters <= release.uids("pods"), "a voter has restarted"


@scenario("helm", "argo")
def grow_volumes(release: Release) -> None:
    release.install()
    release.check()
    pods = {pod["metadata"]["uid"] for pod in release.pods().values()}
    release.follow("Grow a volume")
    release.check()
    assert pods <= release.uids("pods"), "a member has restarted"
    release.lose("datum-2")
    release.check()
    claim = release.objects("persistentvolumeclaims")["data-datum-2"]
    assert claim["spec"]["resources"]["requests"]["storage"] == "20Gi"
