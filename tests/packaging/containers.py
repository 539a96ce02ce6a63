# SPDX-License-Identifier: Apache-2.0
"""Runs a program under runc: on a read-only root, and without capabilities."""

import json
import secrets
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from unittest import TestCase

import places
from network import Namespace
from processes import run, start


def unpack(test: TestCase, image: str) -> Path:
    """Takes DIRECTORY:TAG of an OCI layout. Returns a directory with rootfs and config.json."""
    bundle = places.temporary(test) / "bundle"
    run("umoci", "unpack", "--image", image, bundle)
    return bundle


class Container:
    def __init__(self, test: TestCase, image: Path, network: Namespace, user: int,
                 mounts: Mapping[str, Path], command: Sequence[str] = ()) -> None:
        """`image` is a result of unpack. Without a command, that of the image runs."""
        self.bundle = places.temporary(test)
        self.log = self.bundle / "log"
        self.name = f"datum-{secrets.token_hex(4)}"
        self.runc = ("runc", f"--root={self.bundle}/state")
        spec = json.loads((image / "config.json").read_text())
        spec["root"] = {"path": str(image / "rootfs"), "readonly": True}
        spec["process"].update(terminal=False, capabilities={}, noNewPrivileges=True, rlimits=[],
                               user={"uid": user, "gid": user},
                               args=list(command) or spec["process"]["args"])
        spec["mounts"] += [{"destination": target, "source": str(source), "type": "bind",
                            "options": ["bind"]} for target, source in mounts.items()]
        spec["linux"]["namespaces"] = [{"type": kind} for kind in ("pid", "ipc", "uts", "mount")]
        spec["linux"]["namespaces"].append({"type": "network", "path": str(network.path)})
        (self.bundle / "config.json").write_text(json.dumps(spec))
        self.process: subprocess.Popen[bytes] | None = None
        test.addCleanup(self.kill)
        self.start()

    def start(self) -> None:
        self.process = start(self.log, *self.runc, "run", f"--bundle={self.bundle}", self.name)

    def kill(self) -> None:
        if self.process and self.process.poll() is None:
            run(*self.runc, "kill", self.name, "KILL")
            self.process.wait(60)

    def run(self, *command: str) -> str:
        return run(*self.runc, "exec", self.name, *command)


def volume(test: TestCase, user: int) -> Path:
    directory = places.temporary(test)
    run("chown", f"{user}:{user}", directory)
    return directory
