# SPDX-License-Identifier: Apache-2.0
"""The Debian package under a real systemd."""

import re
import shutil
import time
import unittest

import places
from debian import Machine
from manual import INSTALL
from processes import eventually, run

GET = "datumctl get greeting --print-value-only"
PID = "systemctl show --value -p MainPID datum"
STATE = "systemctl show --value -p ActiveState datum"
RESTARTS = "systemctl show --value -p NRestarts datum"
DATA = "find /var/lib/datum /var/backups/datum -type f -exec sha256sum {} + | sort"


class DebTest(unittest.TestCase):
    def setUp(self) -> None:
        self.machine = Machine(self)
        shutil.copy(places.package("*.deb"), self.machine.home)
        self.machine.run(INSTALL.commands("Debian package"))

    def expect(self, script: str, output: str) -> None:
        self.assertEqual(self.machine.run(script).strip(), output)

    def expect_restart(self, old_pid: str) -> None:
        eventually(lambda: self.assertNotIn(self.machine.run(PID), (old_pid, "0\n")))
        eventually(lambda: self.expect(STATE, "active"))
        self.expect(GET, "hello")

    def upgrade(self, suffix: str) -> None:
        """Installs the same files with a higher version."""
        self.machine.run(f"""
            dpkg-deb --raw-extract datum_*.deb next
            sed -i '/^Version:/s/$/{suffix}/' next/DEBIAN/control
            rm datum_*.deb
            dpkg-deb -Znone --build next datum_next_amd64.deb
            rm -r next""")
        self.machine.run(INSTALL.commands("Upgrade"))
        self.assertTrue(self.machine.run("dpkg-query --show datum").endswith(suffix + "\n"))

    def test_install_kill_upgrade_remove_purge(self) -> None:
        machine = self.machine
        self.expect(STATE, "inactive")
        self.expect("ls -A /var/lib/datum", "")
        self.check_files()
        self.assertIn("greeting\nhello", machine.run(INSTALL.commands("Start one member")))
        self.check_confinement()

        pid = machine.run(PID)
        machine.run(f"kill -9 {pid}")
        self.expect_restart(pid)

        machine.run("echo 'listen-metrics-urls: http://127.0.0.1:2381' >>/etc/datum/datum.yaml")
        pid = machine.run(PID)
        self.upgrade("+1")
        self.expect_restart(pid)
        machine.run(": </dev/tcp/127.0.0.1/2381")

        machine.run("systemctl stop datum")
        self.upgrade("+2")
        self.expect(STATE, "inactive")

        machine.run("sed -i 's/^#backup-dir/backup-dir/' /etc/datum/datum.yaml")
        machine.run("systemctl start datum")
        backup = eventually(lambda: machine.run("ls /var/backups/datum/*.db"))
        pid = machine.run(PID).strip()
        machine.run(INSTALL.commands("Remove"))
        machine.run(f"test ! -e /proc/{pid}; test ! -e /usr/bin/datumctl")
        self.expect("grep -c 2381 /etc/datum/datum.yaml", "1")
        data = machine.run(DATA)
        self.assertIn(backup, data)
        machine.run("apt-get purge -y datum; test ! -e /etc/datum; id datum")
        self.assertEqual(machine.run(DATA), data)
        self.expect("find /etc/systemd -name 'datum*'", "")

        machine.run(INSTALL.commands("Debian package") + "systemctl start datum")
        self.expect(GET, "hello")

    def test_the_unit_neither_gives_up_nor_spins(self) -> None:
        machine = self.machine
        machine.run(INSTALL.commands("Start one member"))
        self.check_hangup()
        began = time.monotonic()
        machine.run("""
            echo 'election-timeout: wrong' >>/etc/datum/datum.yaml
            systemctl restart --no-block datum""")
        eventually(lambda: self.assertGreater(int(machine.run(RESTARTS)), 5))
        self.assertGreater(time.monotonic() - began, 25)
        machine.run("sed -i '$d' /etc/datum/datum.yaml")
        self.expect_restart("0\n")

    def test_policy_rc_d_decides_about_restart_and_stop(self) -> None:
        machine = self.machine
        machine.run(INSTALL.commands("Start one member"))
        policy = machine.root / "usr/sbin/policy-rc.d"
        policy.write_text("#!/bin/sh\nexit 104\n")
        policy.chmod(0o755)
        pid = machine.run(PID)
        self.upgrade("+1")
        self.expect_restart(pid)

        policy.write_text("#!/bin/sh\nexit 101\n")
        pid = machine.run(PID).strip()
        self.upgrade("+2")
        self.expect(f"{STATE}; {PID}", f"active\n{pid}")
        machine.run(INSTALL.commands("Remove"))
        machine.run(f"test -e /proc/{pid}")

    def check_hangup(self) -> None:
        pid = self.machine.run(PID).strip()
        self.machine.run(f"kill -HUP {pid}")
        self.expect(f"{GET}; {PID}", f"hello\n{pid}")

    def check_files(self) -> None:
        self.expect("dpkg --verify datum; systemd-analyze verify --man=no datum.service 2>&1", "")
        self.expect("""
            source /usr/share/bash-completion/completions/datumctl
            COMP_WORDS=(datumctl snaps) COMP_CWORD=1 COMP_LINE='datumctl snaps' COMP_POINT=14
            $(complete -p datumctl | grep -oP -- '-F \\K\\S+') datumctl snaps datumctl
            echo "${COMPREPLY[@]}" """, "snapshot")
        for page, program in (("man8/datum-server.8", "datum-server"),
                              ("man1/datumctl.1", "datumctl snapshot restore")):
            # A warning of groff fails too.
            text = run("bash", "-c", 'MANWIDTH=300 man --warnings -l "$0" 2>&1',
                       self.machine.root / f"usr/share/man/{page}.gz")
            self.assertNotIn("troff:", text)
            flags = set(re.findall(r"--\w[\w-]+", self.machine.run(f"{program} --help")))
            self.assertIn("--data-dir", flags)
            self.assertLessEqual(flags, set(re.findall(r"--\w[\w-]+", text)))
        # One library is linked statically, and the other has only headers.
        self.machine.run("cd /usr/share/doc/datum/licenses; ls librocksdb-dev.* libcli11-dev.*")

    def check_confinement(self) -> None:
        pid = self.machine.run(PID).strip()
        self.expect(f"stat -c %U /proc/{pid}; stat -c '%U %a' /var/lib/datum", "datum\ndatum 700")
        status = self.machine.run(f"cat /proc/{pid}/status")
        for line in ("CapBnd:\t0000000000000000", "NoNewPrivs:\t1", "Seccomp:\t2"):
            self.assertIn(line, status)
        self.assertRegex(self.machine.run(f"findmnt --task {pid} -no OPTIONS /"), "^ro,")
        listening = "awk '$4 == \"0A\" {print $2}' /proc/net/tcp /proc/net/tcp6 | sort"
        self.expect(listening, f"0100007F:{2379:04X}\n0100007F:{2380:04X}")

    def test_continues_with_the_data_of_debians_etcd(self) -> None:
        self.machine.run("""
            apt-get install -y --no-install-recommends etcd-server
            echo ETCD_LISTEN_METRICS_URLS=http://127.0.0.1:2381 >>/etc/default/etcd
            systemctl restart etcd
            datumctl put greeting hello""")
        members = self.machine.run("datumctl member list")
        try:
            self.machine.run(INSTALL.commands("From Debian's etcd-server"))
        except AssertionError as error:
            error.add_note(self.machine.run("journalctl -n 12 -o cat -u datum"))
            raise
        self.expect(GET, "hello")
        self.assertEqual(self.machine.run("datumctl member list"), members)
        self.expect(f"stat -c %U /proc/$({PID}); ls -A /var/lib/datum", "etcd")
        self.machine.run(": </dev/tcp/127.0.0.1/2381")
        self.check_hangup()
        self.expect("systemctl show --value -p StartLimitIntervalUSec datum", "0")
