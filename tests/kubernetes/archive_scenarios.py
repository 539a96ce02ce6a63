# SPDX-License-Identifier: Apache-2.0
"""An encrypted archive in S3, restores from it, and a standby."""

import shlex
from contextlib import closing

import s3
from commands import until
from recovery import PODS, check_restored, check_waiting, revision_of_backup
from release import PASSWORD, Release
from scenario import scenario


def start_with_archive(release: Release) -> tuple[str, ...]:
    """Returns the values that the manual's commands lack."""
    release.world.s3.await_bucket()
    recipient = release.sh("age-keygen -o identity; age-keygen -y identity").strip()
    release.sh(f"""kubectl create secret generic age --from-file=identity
        kubectl create secret generic root --from-literal=password="$PASSWORD"
        kubectl create secret generic s3-ca --from-file={shlex.quote(str(release.world.s3.ca))}""")
    values = ("s3.caSecret=s3-ca", f"encryption.recipients={{{recipient}}}",
              "encryption.identitySecret=age", "auth.rootPasswordSecret=root")
    release.writer.password = PASSWORD
    release.install(*values)
    release.check()
    release.follow("Archive to S3")
    release.check()
    until("the archive has an encrypted backup", lambda: recipient in release.datumctl(
        "archive", "list", release.variables["URL"], "-w", "json"))
    return values


@scenario("helm", "argo")
def archive(release: Release) -> None:
    start_with_archive(release)
    release.writer.await_writes()
    revision = max(release.writer.acknowledged.copy().values())
    release.writer.await_writes()
    release.upgrade("restore.id=back", "restore.from=archive", f"restore.to={revision}")
    assert check_restored(release, revision)

    # A clean stop leaves all writes in the archive. The old restore is still in the values.
    release.sh("kubectl delete statefulset datum; kubectl delete pvc --all")
    release.upgrade()
    check_waiting(release, *PODS, advice="done before")
    if not release.argo:
        assert "left from the last restore" in release.sh(
            '! helm upgrade datum "$CHART" --reuse-values --set restore.id=lost 2>&1')
    release.upgrade("restore.id=lost", "restore.to=")
    release.check(downtime=True)


@scenario("helm")
def backup_in_s3(release: Release) -> None:
    start_with_archive(release)
    release.datumctl("snapshot", "save", "/var/backups/datum/copy.db")
    revision = revision_of_backup(release, "copy.db")
    assert release.world.s3.put("copies/copy.db", release.volume("backups-datum-0") / "copy.db")
    release.lose(*PODS, volumes=("data", "backups"))
    check_waiting(release, *PODS)
    release.sh('helm upgrade datum "$CHART" --reuse-values --wait '
               f"--set 'restore.id=copy,restore.from={s3.url('copies/copy.db')}'")
    assert release.keys("datum-0"), "Helm has not waited for the restore"
    check_restored(release, revision)


@scenario("helm", "argo")
def standby(primary: Release) -> None:
    values = start_with_archive(primary)
    with closing(Release(primary.world, f"{primary.namespace}-b", primary.argo)) as second:
        for name in ("age", "root", "s3-ca", "datum-s3"):
            second.api.call("POST", f"/api/v1/namespaces/{second.namespace}/secrets", {
                "metadata": {"name": name}, "data": primary.objects("secrets")[name]["data"]})
        second.variables["URL"] = primary.variables["URL"]
        second.follow("Standby", *values)
        until("the standby is ready", lambda: second.rolled_out(1))
        written = set(primary.writer.acknowledged)
        until("the standby follows", lambda: written <= second.keys("datum-0", "--consistency=s"))
        primary.datumctl("archive", "hand-over", "--yes")
        primary.writer.host = second.writer.host
        second.writer, second.pauses = primary.writer, primary.pauses
        second.follow("Switch to the standby")
        second.check(downtime=True)
        assert not any(map(primary.serves, PODS)), "the old primary is not fenced"
