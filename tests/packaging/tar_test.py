# SPDX-License-Identifier: Apache-2.0
"""The tar file, on machines that have none of its libraries."""

import shutil
import unittest

import debian
import places
from containers import Container, volume
from manual import INSTALL
from network import Namespace
from processes import eventually, run

GLIBC = ("libc.so.6", "libdl.so.2", "libm.so.6", "libpthread.so.0", "libresolv.so.2")


class TarTest(unittest.TestCase):
    def test_commands_of_the_manual_in_a_fresh_debian(self) -> None:
        machine = debian.Machine(self)
        shutil.copy(places.package("*.tar.gz"), machine.home)
        start, put = INSTALL.commands("Tar file").split("&\n")
        machine.run(start + "&")
        eventually(lambda: machine.run("grep 'ready to serve client requests' demo.log"))
        said = machine.run(put + """
            ln -s ~/datum/bin/datumctl /usr/bin
            datumctl get greeting
            kill $(pidof datum-server)""")
        self.assertIn("greeting\nhello", said)

    def test_put_survives_kill_9_with_only_glibc(self) -> None:
        image = places.temporary(self)
        root = image / "rootfs"
        for folder in ("lib/x86_64-linux-gnu", "lib64", "etc", "opt"):
            (root / folder).mkdir(parents=True)
        libraries = debian.base_root() / "lib/x86_64-linux-gnu"
        for name in GLIBC:
            shutil.copy(libraries / name, root / "lib/x86_64-linux-gnu")
        shutil.copy(libraries / "ld-linux-x86-64.so.2", root / "lib64")
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        run("tar", "-xzf", places.package("*.tar.gz"), "--strip-components=1", "-C", root / "opt")
        run("runc", "spec", directory=image)
        # The name and TLS make the programs use glibc's name lookup and the bundled OpenSSL.
        url = "https://localhost:2379"
        server = Container(self, image, Namespace(self), 1001, {"/data": volume(self, 1001)}, [
            "/opt/bin/datum-server", "--data-dir=/data", "--auto-tls",
            f"--listen-client-urls={url}", f"--advertise-client-urls={url}"])
        datumctl = ("/opt/bin/datumctl", f"--endpoints={url}",
                    "--cacert=/data/fixtures/client/cert.pem")
        eventually(lambda: server.run(*datumctl, "put", "greeting", "hello"), server.log)
        server.kill()
        server.start()
        said = eventually(lambda: server.run(*datumctl, "get", "greeting"), server.log)
        self.assertEqual(said, "greeting\nhello\n")

    def test_both_packages_have_the_public_protos(self) -> None:
        top = places.temporary(self)
        run("tar", "-xzf", places.package("*.tar.gz"), "--strip-components=1", "-C", top)
        run("dpkg-deb", "--extract", places.package("*.deb"), top)
        for folder in ("share", "usr/share"):
            run("diff", "-r", places.CHECKOUT / "api/datumapi", top / folder / "datum/api/datumapi")

    def test_each_library_has_its_licence(self) -> None:
        top = places.temporary(self)
        run("tar", "-xzf", places.package("*.tar.gz"), "--strip-components=1", "-C", top)
        names = [f"*/x86_64-linux-gnu/{path.name}" for path in (top / "lib/datum").iterdir()
                 if not path.name.startswith(("libstdc++", "libgcc_s"))]
        owners = {line.split(":")[0] for line in run("dpkg-query", "-S", *names).splitlines()}
        self.assertTrue({"libssl3", "libssl3t64"} & owners)
        licences = top / "share/licenses/datum"
        for package in owners | {"libjemalloc-dev", "nlohmann-json3-dev"}:
            self.assertIn(f"\n{package} ", (licences / "BUNDLED").read_text())
            self.assertRegex((licences / f"{package}.copyright").read_text(), "(?i)copyright")
        self.assertIn("RUNTIME LIBRARY EXCEPTION", (licences / "libstdc++6.copyright").read_text())
        self.assertTrue(list(licences.glob("common-licenses/LGPL*")))
        self.assertIn("==== react ", (licences / "console.txt").read_text())
