# SPDX-License-Identifier: Apache-2.0
"""The pods' network: a bridge in the run's own namespace, which has no route to the machine's."""

import itertools
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import IPv4Address
from pathlib import Path

from commands import run

NODE_ADDRESS = "10.0.0.1"
SERVICE_RANGE = "10.96.0.0/16"
numbers = itertools.count(1)


def create(work: Path) -> None:
    assert len(run("ip", "-oneline", "link", "show", "up").splitlines()) == 0, "not a new namespace"
    (work / "resolv.conf").write_text(f"nameserver {NODE_ADDRESS}\nsearch cluster.local\n")
    run("mount", "--bind", work / "resolv.conf", "/etc/resolv.conf")
    Path("/run/netns").mkdir(exist_ok=True)
    run("mount", "-t", "tmpfs", "none", "/run/netns")
    # Without an address of its own, a bridge takes that of one of its ports, which come and go.
    run("ip", "-batch", "-", given=f"""link set lo up
        link add pods address 02:00:00:00:00:01 up type bridge
        address add {NODE_ADDRESS}/16 dev pods
        route add {SERVICE_RANGE} dev pods\n""")


@contextmanager
def pod_network() -> Iterator[tuple[Path, str]]:
    """A namespace and its address. No address is used twice."""
    number = next(numbers)
    name, address = f"pod{number}", IPv4Address(NODE_ADDRESS) + number
    run("ip", "netns", "add", name)
    run("ip", *f"link add {name} up master pods type veth peer name eth0 netns {name}".split())
    run("ip", "-netns", name, "-batch", "-",
        given=f"""address add {address}/16 dev eth0
        link set eth0 up
        link set lo up
        route add {SERVICE_RANGE} via {NODE_ADDRESS}\n""")
    try:
        yield Path("/run/netns", name), str(address)
    finally:
        run("ip", "link", "delete", name)
        run("ip", "netns", "delete", name)
