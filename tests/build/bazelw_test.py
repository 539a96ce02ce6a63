#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a copy of bazelw with stand-ins for apt, Bazel and podman, which record their arguments."""

import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]
REAL = ["awk", "bash", "cat", "cp", "cut", "dirname", "dpkg", "env", "flock", "grep", "ln", "mkdir",
        "mktemp", "mv", "readlink", "rm", "sed", "sha256sum", "sort", "tail", "touch", "true"]


class BazelwTest(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.work / "my checkout"
        for folder in ("tools/setup", "third_party"):
            shutil.copytree(CHECKOUT / folder, self.root / folder)
        shutil.copy(CHECKOUT / "bazelw", self.root)
        (self.work / "bin").mkdir()
        for name in REAL:
            (self.work / "bin" / name).symlink_to(f"/usr/bin/{name}")
        (self.work / "bin/python3").symlink_to(sys.executable)
        lists = "".join(path.read_text() for path in self.root.glob("third_party/*.txt"))
        self.offered = {name: f"4:{oldest or 1}-1" for name, oldest
                        in re.findall(r"(?m)^([^#\s|]+)(?: >=(\S+))?", lists)}
        self.installed = {}
        for name, script in {"apt-get": "", "system-bazel": "", "sudo": 'exec "$@"',
                             "apt-cache": "cat ~/offered", "dpkg-query": "cat ~/installed",
                             "id": "echo 1000", "nproc": "echo 8", "g++": "echo 16.2.0",
                             "node": "echo v26.1.0", "javac": "echo javac 25"}.items():
            self.program(name, script)
        self.write("proc/meminfo", f"MemTotal: {64 << 20} kB\n")
        self.write("proc/self/cgroup", "0::/a/b\n")

    def write(self, path, text):
        (self.work / path).parent.mkdir(parents=True, exist_ok=True)
        (self.work / path).write_text(text)

    def program(self, name, script=""):
        self.write(f"bin/{name}", f'#!/bin/bash\necho {name} "$@" >>~/calls\n{script}\n')
        (self.work / "bin" / name).chmod(0o755)

    def bazelw(self, *arguments, code=0, **variables):
        """Returns its messages."""
        self.write("calls", "")
        self.write("offered", "".join(f"{name}:\n  Installed: (none)\n  Candidate: {version}\n"
                                      for name, version in self.offered.items()))
        self.write("installed", "".join(f"installed all {name} {version}\n"
                                        for name, version in self.installed.items()))
        done = subprocess.run(
            [self.root / "bazelw", *arguments], capture_output=True, text=True, check=False,
            env={"PATH": self.work / "bin", "HOME": self.work, "DATUM_KERNEL_FILES": self.work,
                 "DATUM_SYSTEM_BAZEL": "system-bazel", **variables})
        self.assertEqual((done.returncode, done.stdout), (code, ""), done.stderr)
        return done.stderr

    def calls(self, start):
        return re.findall(f"(?m)^{start} (.*)", (self.work / "calls").read_text())

    def settings(self):
        self.bazelw("build")
        return (self.root / ".bazelrc.machine").read_text()

    def test_run_installs_nothing_for_tests(self):
        self.bazelw("run", "//server", "--", "--data-dir", "tests")
        (packages,) = self.calls("apt-get install")
        self.assertIn("librocksdb-dev", packages)
        self.assertNotRegex(packages, "gtest|clang|chromium|strace|xfsprogs")
        self.assertEqual(self.calls("system-bazel"), ["run //server -- --data-dir tests"])

    def test_tests_get_their_packages_but_no_browser_or_linter(self):
        for command in (["--output_base", "x", "test", ":a"], ["build", "//..."]):
            self.bazelw(*command)
            self.assertIn("libgtest-dev", self.calls("apt-get install")[0])
            self.assertNotRegex(self.calls("apt-get install")[0], "clang|chromium|xfsprogs")

    def test_further_suites_get_their_packages(self):
        self.bazelw("test", ":a",
                    DATUM_MORE_PACKAGES="third_party/debian_further_test_packages.txt")
        self.assertRegex(self.calls("apt-get install")[0], "clang-tidy-22.*libgtest-dev")

    def test_a_complete_system_needs_no_sudo_and_hears_the_time_once(self):
        self.installed = self.offered
        self.assertEqual(self.bazelw("build", "//client"), "")
        self.assertRegex(self.bazelw("run", "//server"), r"takes about \d+ minutes")
        self.assertEqual((self.bazelw("run", "//server"), self.calls("sudo")), ("", []))
        self.assertNotIn("minutes", self.bazelw("test", "//tests/docs:all"))
        self.assertIn("running the tests then takes about", self.bazelw("test", "//..."))

    def test_an_old_program_is_replaced_once_and_a_failed_download_is_repeated(self):
        self.program("node", "echo v9.11.2")
        self.program("system-bazel", 'node --version >&2')
        self.program("from_conda.py", "exit 5")
        shutil.copy(self.work / "bin/from_conda.py", self.root / "tools/setup")
        self.assertIn("PATH has no node 26", self.bazelw("build", code=5))
        self.program("from_conda.py", """mkdir -p "$1"/{bin,ssl}; cp ~/bin/node "$1/bin"
            touch "$1/ssl/cacert.pem"
            sed -i s/v9.11.2/v26.3.0/ "$1/bin/node" """)
        shutil.copy(self.work / "bin/from_conda.py", self.root / "tools/setup")
        for downloads in (1, 0):
            self.assertIn("v26.3.0", self.bazelw("build"))
            self.assertEqual(len(self.calls("from_conda.py")), downloads)
        (cas,) = self.work.glob(".cache/**/cacert.pem")
        self.assertTrue(cas.samefile("/etc/ssl/certs/ca-certificates.crt"))

    def test_a_wrong_version_is_named_and_nothing_is_installed(self):
        for version in ("6.11.4-3", "8.3.2-1", "10.4.2-1"):
            self.offered["librocksdb-dev"] = self.installed["librocksdb-dev"] = version
            self.assertRegex(self.bazelw("build", code=1),
                             f"librocksdb-dev .* offers {version}\n.*podman or docker")
            self.assertEqual(self.calls("sudo"), [])

    def test_a_user_without_sudo_learns_what_root_must_run(self):
        self.program("sudo", "exit 1")
        self.assertRegex(self.bazelw("build", code=1), "Let root run:\n.*tools/setup/install ")

    def test_a_system_without_apt_uses_an_engine_that_works(self):
        (self.work / "bin/apt-get").unlink()
        self.program("podman", "exit 1")
        self.program("docker", 'case $1 in image) exit 1 ;; run) exit 7 ;; esac')
        self.bazelw("run", "//server", code=7)
        self.assertEqual(len(self.calls("docker build")), 1)
        self.assertRegex(self.calls("docker run")[0], "--user 1000:1000 .*/bazelw .* run //server$")

    def test_only_version_7_replaces_the_bazel_of_the_system(self):
        for version, used in (("7.7.1", "bazel"), ("8.4.0", "system-bazel")):
            self.program("bazel", f'[ "$1" != --version ] || echo bazel {version}')
            self.bazelw("build")
            self.assertIn("build", self.calls(used))
            self.assertEqual("bazel-bootstrap" in self.calls("apt-get install")[0], used != "bazel")

    def test_jobs_follow_cores_and_memory(self):
        self.assertRegex(self.settings(), "build --jobs=8\ntest --jobs=16 ")
        self.write("sys/fs/cgroup/a/cpu.max", "250000 100000\n")
        self.assertIn("build --jobs=3\n", self.settings())
        self.write("sys/fs/cgroup/a/b/memory.max", f"{2 << 30}\n")
        self.assertRegex(self.settings(), "build --jobs=1\ntest --jobs=1 ")

    def test_a_new_library_changes_the_key_of_the_cache(self):
        self.installed = self.offered
        before = self.settings()
        self.installed["librocksdb-dev"] = "9.10.0-1"
        self.assertNotEqual(self.settings(), before)

    def test_a_signal_reaches_bazel(self):
        self.program("system-bazel", """trap '/bin/sleep 0.2; exit 8' TERM; /bin/sleep 1; kill $PPID
            for _ in {1..100}; do /bin/sleep 0.1; done""")
        self.bazelw("test", ":a", code=8)
        self.assertEqual(self.calls("system-bazel"), ["build --build_tests_only :a"])

    def test_tests_run_after_the_build_and_name_what_they_left_out(self):
        self.write("testlogs/a/b_test/test.log", "PASS\nLEFT OUT: TestDisk needs root\n")
        self.program("system-bazel", """[ "$1" = build ] && exit
            echo '"file://'$HOME'/testlogs/a/b_test/test.log"' >"${2#*=}"; exit 3""")
        self.assertIn("LEFT OUT: a/b_test: TestDisk needs root", self.bazelw("test", ":a", code=3))
        commands = [call.split()[0] for call in self.calls("system-bazel")]
        self.assertEqual(commands, ["build", "test"])


if __name__ == "__main__":
    unittest.main()
