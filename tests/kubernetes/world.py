# SPDX-License-Identifier: Apache-2.0
"""The one Kubernetes cluster that all scenarios share."""

import re
import threading
from pathlib import Path

import control_plane
import network
from cert_manager import CertManager
from commands import CHECKOUT, run, until
from kubelet import Kubelet
from s3 import S3


class Packages:
    """The chart and the unpacked image of one version."""

    def __init__(self, directory: Path, home: Path) -> None:
        (self.chart,) = directory.glob("datum-*.tgz")
        self.version = self.chart.stem.removeprefix("datum-")
        self.image = home / "bundle"
        home.mkdir()
        run("tar", "-xf", directory / f"datum-{self.version}-image.tar", "-C", home)
        run("umoci", "unpack", "--image", f"{home}:{self.version}", self.image)


def commands_of_manual() -> dict[str, str]:
    """By heading."""
    pages = ("kubernetes.md", "chart.md", "upgrade.md")
    text = "".join((CHECKOUT / "docs/operations" / page).read_text() for page in pages)
    sections = re.split(r"(?m)^#+ ", text)
    return {section.splitlines()[0]: "".join(blocks) for section in sections
            if (blocks := re.findall(r"(?ms)^```sh\n(.*?)^```", section))}


class World:
    def __init__(self, work: Path, new: Path, old: Path, definitions: list[Path],
                 gates: str) -> None:
        self.work = work
        self.manual = commands_of_manual()
        self.headings_left = set(self.manual)
        self.new, self.old = Packages(new, work / "new"), Packages(old, work / "old")
        network.create(work)
        self.s3 = S3(work / "s3")
        store = self.new.image / "rootfs/usr/local/bin/datum-server"
        self.api = control_plane.launch(work, store, definitions, gates)
        images = {f"datum:{one.version}": one.image for one in (self.old, self.new)}
        self.kubelet = Kubelet(self.api, work, images)
        self.cert_manager = CertManager(self.api, work / "issuers", self.kubelet.volumes.secrets)
        self.done = threading.Event()
        self.stand_ins = threading.Thread(target=self.run_stand_ins, daemon=True)
        self.stand_ins.start()

    def run_stand_ins(self) -> None:
        while not self.done.wait(0.2):
            self.kubelet.sync()
            self.cert_manager.sync()

    def close(self) -> None:
        """Unlike processes, the containers' cgroups would outlast the run."""
        self.kubelet.held.update(list(self.kubelet.pods.objects))
        until("the containers are gone", lambda: not any(self.work.glob("runc/*")))
        self.done.set()
        self.stand_ins.join()
        run("umount", "--lazy", self.kubelet.volumes.home)
