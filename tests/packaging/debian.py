# SPDX-License-Identifier: Apache-2.0
"""A fresh copy of this machine's Debian with systemd, in a container without the checkout."""

import platform
import shutil
from functools import cache
from pathlib import Path
from unittest import TestCase

import places
from network import Namespace
from processes import BASH, eventually, run, start, stop

PATH = "PATH=/usr/sbin:/usr/bin:/sbin:/bin"


@cache
def base_root() -> Path:
    """Has the .deb files that the tests install in apt's cache, because they have no network."""
    codename = platform.freedesktop_os_release()["VERSION_CODENAME"]
    root = places.cache / f"{codename}-root"
    if not root.exists():
        unfinished = root.with_suffix(".part")
        shutil.rmtree(unfinished, ignore_errors=True)
        # debootstrap's mounts end with this namespace, also if it is interrupted.
        run("unshare", "--mount", "debootstrap", "--variant=minbase",
            "--include=systemd,systemd-sysv,dbus", codename, unfinished, seconds=1800)
        unfinished.rename(root)
    depends = run("dpkg-deb", "--field", places.package("*.deb"), "Depends").strip()
    shutil.copyfile("/etc/resolv.conf", root / "etc/resolv.conf")
    run("chroot", root, "apt-get", "update")
    run("chroot", root, "apt-get", "satisfy", "-y", "--download-only", depends, "etcd-server")
    return root


class Machine:
    def __init__(self, test: TestCase, network: Namespace | None = None) -> None:
        work = places.temporary(test)
        self.root = work / "root"
        for name in ("root", "changes", "overlay"):
            (work / name).mkdir()
        run("mount", "-t", "overlay", "overlay", self.root, "-o",
            f"lowerdir={base_root()},upperdir={work}/changes,workdir={work}/overlay")
        test.addCleanup(run, "umount", self.root)
        # `apt-get update` only warns about sources that it cannot reach, but tries for long.
        (self.root / "etc/apt/apt.conf.d/offline").write_text('Acquire::Retries "0";\n')
        # Debian's installer writes this file, and debootstrap does not.
        (self.root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        self.home = self.root / "root"
        network = network or Namespace(test)
        log = work / "console"
        self.container = start(
            log, "systemd-nspawn", "--boot", "--register=no", "--keep-unit", "--console=pipe",
            "--link-journal=no", f"--machine={network.name}", f"--directory={self.root}",
            f"--network-namespace-path={network.path}")
        test.addCleanup(stop, self.container)
        eventually(lambda: self.run("systemctl is-active multi-user.target"), log)

    def run(self, script: str) -> str:
        """Runs bash as root, in `home`."""
        pid = self.container.pid
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        # Until the child is systemd, it may still see the files of this machine.
        assert children and self.is_systemd(children[0]), "systemd has not started"
        return run("nsenter", "--all", "--root", "--wd", f"--target={children[0]}", "env", "-i",
                   "--chdir=/root", PATH, "HOME=/root", "DEBIAN_FRONTEND=noninteractive", *BASH,
                   script)

    @staticmethod
    def is_systemd(pid: str) -> bool:
        try:
            return Path(f"/proc/{pid}/comm").read_text() == "systemd\n"
        except OSError:
            return False
