# SPDX-License-Identifier: Apache-2.0
"""Releases of chart 0.2.0 with its image, and unusual names."""

import shutil
from pathlib import Path

from commands import refused
from release import Release
from scenario import scenario


@scenario("helm", "argo")
def upgrade(release: Release) -> None:
    release.variables["CHART"] = str(release.world.old.chart)
    release.follow("With your own certificates")
    release.writer.tls = release.tls("datum-client", own="datum-client")
    release.settle()
    kept = release.uids("persistentvolumeclaims"), release.uids("services")
    release.variables["CHART"] = str(release.world.new.chart)
    if not release.argo:
        with refused("change members afterwards"):
            release.upgrade("members=5")
    release.follow("Upgrade from chart 0.2.0")
    release.check()
    assert kept == (release.uids("persistentvolumeclaims"), release.uids("services"))
    release.upgrade("members=5", "readers=1")
    release.check(5, 1)


@scenario("helm", "argo")
def upgrade_subchart(release: Release) -> None:
    """The image stays the old one. The parent has no Service, so clients use the bare name."""
    def use(chart: Path) -> None:
        shutil.copyfile(chart, release.home / "shop/charts/datum.tgz")

    (release.home / "shop/charts").mkdir(parents=True)
    (release.home / "shop/Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
    values = f"--set datum.image.repository=datum,datum.image.tag={release.world.old.version}"
    release.writer.host = f"shop.{release.namespace}.svc"
    use(release.world.old.chart)
    release.sh(f"helm install shop ./shop {values}")
    release.check()
    claims = release.uids("persistentvolumeclaims")
    use(release.world.new.chart)
    values += ",datum.service.releaseAlias=true" * release.argo
    release.sh(f"helm upgrade shop ./shop {values}")
    release.check()
    release.writer.host = f"shop-datum.{release.namespace}.svc"
    release.check()
    assert claims == release.uids("persistentvolumeclaims")


@scenario("helm")
def odd_name(release: Release) -> None:
    name = "1.long-".ljust(53, "x")
    notes = release.sh(f'helm install {name} "$CHART" --set image.repository=datum,readers=1 '
                       "--set tls.peerIssuer.name=peer-ca,serviceMonitor.enabled=true")
    release.writer.host = notes.partition("Clients connect to http://")[2].partition(":")[0]
    release.check(3, 1)
    release.sh(f'helm upgrade {name} "$CHART" --reuse-values --set readers=0')
    release.check()
