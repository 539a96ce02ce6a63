# SPDX-License-Identifier: Apache-2.0
"""Authentication and TLS. Each check also runs datumctl in each pod, without flags."""

import socket
from contextlib import ExitStack

import web
from commands import refused, until
from release import PASSWORD, Release
from scenario import scenario
from writer import Writer


@scenario("helm", "argo")
def password(release: Release) -> None:
    release.sh('kubectl create secret generic root --from-literal=word="$PASSWORD"')
    # These names also lead to pods that are not ready.
    strangers = [Writer(f"datum-{n}.datum-members.{release.namespace}.svc") for n in range(3)]
    with ExitStack() as stack:
        for stranger in strangers:
            stranger.start()
            stack.callback(stranger.done.set)
        release.writer.password = PASSWORD
        release.install("auth.rootPasswordSecret=root", "auth.rootPasswordKey=word")
        release.check()
        until("all refuse", lambda: all("user name is empty" in one.last_failure
                                        for one in strangers))
    assert not any(stranger.acknowledged for stranger in strangers)

    release.writer.password = "second"
    release.sh("""kubectl patch secret root -p '{"stringData": {"word": "second"}}'""")
    until("the old password is refused", lambda: "authentication failed" in release.writer.post(
        "auth/authenticate", {}, name="root", password=PASSWORD).text)
    release.check()


@scenario("helm", "argo")
def cert_manager(release: Release) -> None:
    release.follow("With cert-manager", "readers=1", "networkPolicy.enabled=true")
    tls = release.writer.tls = release.tls("datum-client-tls", own="datum-client-tls")
    release.check(3, 1)
    url = f"https://datum-readers.{release.namespace}.svc:2379/version"
    for own, status in (("datum-client-tls", 200), ("datum-peer-tls", 0), ("", 0)):
        assert web.request(url, tls=release.tls("datum-client-tls", own)).status == status, own

    def certificate() -> bytes | None:
        host = release.writer.host
        with tls.wrap_socket(socket.create_connection((host, 2379), 10),
                             server_hostname=host) as connection:
            return connection.getpeercert(binary_form=True)

    first = certificate()
    release.delete("secrets", "datum-client-tls", "datum-peer-tls")
    until("the new certificate is served", lambda: certificate() != first)
    release.check(3, 1)
    release.upgrade("members=1", "readers=0")
    release.check(1, downtime=True)


@scenario("helm", "argo")
def tls_later(release: Release) -> None:
    release.install("readers=1")
    release.check(3, 1)
    if not release.argo:
        with refused("change the peer URLs"):
            release.upgrade("tls.peerIssuer.name=peer-ca")
    release.follow("In a running cluster")
    release.check(3, 1, downtime=True)
    release.upgrade("tls.clientIssuer.name=client-ca", "tls.requireClientCertificate=false")
    release.writer.tls = release.tls("datum-client-tls")
    release.check(3, 1, downtime=True)
    assert release.datumctl("member", "list").count("https://") == 8
