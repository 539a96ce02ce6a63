# SPDX-License-Identifier: Apache-2.0
"""Lost volumes, and restores from members and backups."""

import shutil
import time

from commands import refused, until
from recovery import PODS, check_restored, check_waiting, revision_of_backup
from release import PASSWORD, Release
from scenario import scenario


@scenario("helm", "argo")
def lost_majority(release: Release) -> None:
    # Without backups, only the absent member can tell that there was data.
    release.install("backup.enabled=false")
    release.check()
    survivor, *others = PODS
    # The only two members that run both have each acknowledged write.
    release.take_down("datum-2")
    release.writer.await_writes()
    release.take_down("datum-0", "datum-1")
    release.discard_volumes(*others)
    release.bring_up(*others)
    check_waiting(release, *others, advice=survivor)
    release.bring_up(survivor)
    check_waiting(release, *others)
    release.upgrade("restore.id=1", "restore.from=members")
    release.check(downtime=True)
    release.lose(survivor)
    release.check()


@scenario("helm", "argo")
def lost_data(release: Release) -> None:
    def backups(pod: str) -> set[str]:
        return {path.name for path in release.volume(f"backups-{pod}").glob("*.db")}

    release.install("backup.interval=3s", "backup.keep=2")
    release.check()
    release.writer.password = PASSWORD
    release.follow("Authentication")
    release.check()
    release.lose(*PODS)
    check_waiting(release, *PODS)
    newest = max(revision_of_backup(release, name, pod) for pod in PODS for name in backups(pod))
    release.follow("Restore")
    check_restored(release, newest)
    release.lose("datum-1")
    old = backups("datum-1")
    release.check()
    until("backups go on", lambda: len(backups("datum-1") - old) >= 2)


@scenario("helm", "argo")
def restore_and_undo(release: Release) -> None:
    release.install("readers=1")
    release.check(3, 1)
    release.datumctl("snapshot", "save", "/var/backups/datum/good.db", pod="datum-1")
    revision = revision_of_backup(release, "good.db", "datum-1")
    release.writer.await_writes()
    release.upgrade("restore.id=one", "restore.from=good.db")
    dropped = check_restored(release, revision, readers=1)
    assert dropped
    release.delete("pods", *release.pods())
    release.check(3, 1, downtime=True)

    before = {key: at for key, at in release.writer.acknowledged.copy().items() if at <= revision}
    release.upgrade("restore.id=undo", "restore.from=/var/lib/datum/data/set-aside-before-one")
    release.settle(4)
    release.writer.acknowledged = before | dropped
    release.check(3, 1, downtime=True)


def check_rollout_stops(release: Release) -> None:
    until("datum-2 names the source", lambda: "missing.db" in release.log("datum-2"))
    for _ in range(10):
        time.sleep(1)
        assert "missing.db" not in release.log("datum-1"), "the rollout goes on"
    release.writer.await_writes()


@scenario("helm", "argo")
def restore_bad_source(release: Release) -> None:
    release.install()
    release.check()
    for remedy in ("restore.id=,restore.from=", "restore.from=members"):
        release.upgrade("restore.id=one", "restore.from=missing.db")
        check_rollout_stops(release)
        release.upgrade(remedy)
        if "members" not in remedy:
            release.follow("If pods do not restart")
        release.check(downtime=True)


@scenario("helm")
def restore_rollback(release: Release) -> None:
    release.install()
    release.check()
    release.upgrade("restore.id=one", "restore.from=missing.db")
    check_rollout_stops(release)
    release.sh("helm rollback datum")
    release.check()


@scenario("helm")
def reinstall(release: Release) -> None:
    release.install()
    release.check()
    with refused("empty cluster"):
        release.upgrade("clusterName=other")
    # With --cascade=foreground, the next install could adopt objects that are being deleted.
    release.sh("helm uninstall datum")
    until("the pods are gone", lambda: not release.pods())
    release.install()
    release.check(downtime=True)

    release.datumctl("snapshot", "save", "/var/backups/datum/copy.db")
    revision = revision_of_backup(release, "copy.db")
    release.api.call("POST", f"/api/v1/namespaces/{release.namespace}/persistentvolumeclaims", {
        "metadata": {"name": "copies"},
        "spec": {"accessModes": ["ReadOnlyMany"], "resources": {"requests": {"storage": "1Gi"}}}})
    shutil.copyfile(release.volume("backups-datum-0") / "copy.db",
                    release.volume("copies") / "copy.db")
    release.sh("helm uninstall datum; kubectl delete pvc -l app.kubernetes.io/name=datum")
    release.install("restore.id=one", "restore.from=/mnt/restore/copy.db", "restore.claim=copies")
    check_restored(release, revision)
    release.upgrade("restore.id=", "restore.from=")
    release.check()
    release.sh("helm rollback datum")
    release.check()
