# SPDX-License-Identifier: Apache-2.0
"""Network namespaces for the servers under test. They have no route to the machine's network."""

import secrets
from pathlib import Path
from unittest import TestCase

from processes import run


class Namespace:
    def __init__(self, test: TestCase) -> None:
        self.name = f"datum-{secrets.token_hex(4)}"
        self.path = Path("/run/netns", self.name)
        self.enter = ("nsenter", f"--net={self.path}")
        run("ip", "netns", "add", self.name)
        test.addCleanup(run, "ip", "netns", "delete", self.name)
        self.ip("link set lo up")

    def ip(self, arguments: str) -> None:
        run("ip", "-netns", self.name, *arguments.split())

    def get(self, url: str) -> str:
        """Fails like a kubelet's probe, if the status is an error."""
        return run(*self.enter, "curl", "--silent", "--show-error", "--fail-with-body",
                   "--noproxy", "*", "--max-time", "5", url)


class Network:
    """Hosts on a bridge. The bridge is in `hub`, which is a host too."""

    HUB_ADDRESS = "10.0.0.254"

    def __init__(self, test: TestCase) -> None:
        self.test = test
        self.hub = Namespace(test)
        self.hub.ip("link add bridge0 up type bridge")
        self.hub.ip(f"address add {self.HUB_ADDRESS}/24 dev bridge0")

    def host(self, number: int) -> Namespace:
        """Its address is 10.0.0.NUMBER."""
        host = Namespace(self.test)
        self.hub.ip(f"link add host{number} up master bridge0 type veth "
                    f"peer name eth0 netns {host.name}")
        host.ip(f"address add 10.0.0.{number}/24 dev eth0")
        host.ip("link set eth0 up")
        return host
