# SPDX-License-Identifier: Apache-2.0
"""Nacos's ports, the Ingress, the ServiceMonitor, and OpenShift's user ids."""

import json
import socket

import monitoring
import web
from commands import running, until
from container import ASSIGNED_ID
from release import Release
from scenario import scenario


def check_nacos(host: str) -> None:
    url = f"http://{host}:8848/nacos/v1/cs/configs?dataId=shop&group=g"
    assert web.request(f"{url}&content=open", "") == (200, "true")
    assert web.request(url) == (200, "open")
    with socket.create_connection((host, 9848), 10) as connection:
        settings = bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings)
        assert connection.recv(9)[3] == settings[3], "the gRPC port does not speak HTTP/2"


def check_ingress(release: Release, address: str) -> None:
    def get(path: str, body: str | None = None) -> web.Response:
        return web.request(f"http://{address}{path}", body, {"Host": "console.test"})

    with running(release.home / "traefik.log", "env",
                 f"KUBECONFIG={release.variables['KUBECONFIG']}", "traefik",
                 "--global.checknewversion=false", f"--entrypoints.web.address={address}",
                 f"--providers.kubernetesingress.namespaces={release.namespace}"):
        until("Traefik serves the console", lambda: "<html" in get("/console/").text)
        assert len(json.loads(get("/v3/cluster/member/list", "{}").text)["members"]) == 4
        assert get("/datum/v1/folder", '{"separator": "Lw=="}').status == 200
        assert get("/metrics").status == 404


def check_alerts(release: Release, address: str) -> None:
    def alerts(name: str, label: str) -> list[str]:
        return monitoring.labels(address, f'ALERTS{{alertname="{name}"}}', label)

    with monitoring.prometheus(release, address):
        until("each pod is scraped once", lambda: sorted(release.pods()) == monitoring.labels(
            address, 'etcd_server_has_leader{job="datum"}', "instance"))
        down = ["datum-2", "datum-readers-0"]
        release.take_down(*down)
        until("two members count as down", lambda: alerts("DatumMemberDown", "instance") == down)
        assert not alerts("DatumQuorumLost", "service")
        release.take_down("datum-1")
        until("the quorum counts as lost",
              lambda: alerts("DatumQuorumLost", "service") == ["datum-members"])
        release.bring_up("datum-1", *down)


@scenario("helm", "argo")
def platform(release: Release) -> None:
    release.install("readers=1")
    release.check(3, 1)
    release.upgrade("nacos.enabled=true", "serviceMonitor.enabled=true", "openShift=true",
                    "ingress.host=console.test", "ingress.allowWithoutRootPassword=true")
    release.check(3, 1)
    release.datumctl("snapshot", "save", "/var/backups/datum/own.db")
    assert (release.volume("backups-datum-0") / "own.db").stat().st_uid == ASSIGNED_ID
    check_nacos(release.writer.host)
    # Both variants may run at once.
    host = "127.0.0.3" if release.argo else "127.0.0.2"
    check_ingress(release, f"{host}:8000")
    check_alerts(release, f"{host}:9090")
    release.check(3, 1, downtime=True)
