# SPDX-License-Identifier: Apache-2.0
"""The commands of three-hosts.md, on three machines."""

import shutil
import unittest
from concurrent.futures import ThreadPoolExecutor

import places
from debian import Machine
from manual import THREE_HOSTS
from network import Network
from processes import BASH, eventually, run


class ThreeHostsTest(unittest.TestCase):
    def test_cluster_survives_the_loss_of_a_host(self) -> None:
        # The packages exist already, and clone_test.py runs this command.
        self.assertEqual(THREE_HOSTS.commands("1. Build"), "tools/dev package\n")
        home = places.temporary(self)
        (home / "dist").symlink_to(places.packages)
        run("env", f"HOME={home}", *BASH, THREE_HOSTS.commands("2. Make the certificates")
            + THREE_HOSTS.commands("3. Write the configuration"), directory=home)
        setup = home / "datum-setup"
        # Python's clients verify this strictly.
        run("openssl", "verify", "-x509_strict", "-CAfile", "client-ca.crt", "n1/server.crt",
            directory=setup)
        network = Network(self)
        hosts = [Machine(self, network.host(number)) for number in (1, 2, 3)]
        for number, host in enumerate(hosts, 1):
            shutil.copytree(setup / f"n{number}", host.home, dirs_exist_ok=True)
        script = THREE_HOSTS.commands("4. Install") + THREE_HOSTS.commands("5. Start")
        with ThreadPoolExecutor(len(hosts)) as threads:
            list(threads.map(lambda host: host.run(script), hosts))

        check = THREE_HOSTS.commands("6. Check")
        said = run(*network.hub.enter, *BASH, check, directory=setup)
        self.assertEqual(said.count("https://10.0.0."), 3)
        self.assertIn("greeting\nhello", said)
        exports = "".join(line for line in check.splitlines(True) if line.startswith("export"))
        users = THREE_HOSTS.commands("7. Turn on authentication")
        pack = THREE_HOSTS.commands("8. Open the console").strip() + " -passout pass:p"
        run(*network.hub.enter, *BASH, f"{exports}printf 'p\\np\\n' | {users}{pack}",
            directory=setup)
        hosts[0].run("systemctl stop datum")
        # `endpoint status` fails if a member is down.
        check = "\n".join(line for line in check.splitlines() if "endpoint status" not in line)
        eventually(lambda: run(*network.hub.enter, *BASH, check, directory=setup))
