# SPDX-License-Identifier: Apache-2.0
"""Runs a black-box suite of etcd 3.7.4 on a server: tests/common or tests/e2e.

  suite.py common|e2e --server PATH [--tests PATTERN] [--reference] [--table FILE] [--jobs N]

In the test's directory, `etcd` is a link to the server, and etcdctl and etcdutl are etcd's own. The
result is the line `--- PASS`, `--- FAIL` or `--- SKIP` of the test. A test that must pass but does
not runs again alone, because it may have failed only because the machine was busy. The exit code is
1 if it fails again. reasons.txt lists the tests that need not pass.
"""

import argparse
import concurrent.futures
import os
import re
import signal
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
SUITE = os.environ.get("DATUM_ETCD_SUITE",
                       os.path.join(os.path.expanduser("~"), ".cache", "datum-etcd-suite"))
TIMEOUT_S = 300
# For tests that need not pass. Many of them wait for something that never comes.
SHORT_TIMEOUT_S = 60
FAILED = ("FAIL", "TIMEOUT")

# All tests use the same ports. So each one has a network of its own, with only loopback. One test
# dials 8.8.8.8 to find an address of its machine. The processes of a test end with process 1 of
# their namespace, and that one ends with this program. `exit` keeps the shell from
# becoming the test, which would then be process 1 and would have to reap orphans.
NAMESPACES = ["setpriv", "--pdeathsig=KILL",
              "unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
IN_NAMESPACES = """
ip link set lo up
ip address add 8.8.8.8/32 dev lo
"$@"
exit $?
"""


def reasons(suite):
    """Returns pairs of a pattern and the reason why tests with such names need not pass."""
    found = []
    with open(os.path.join(HERE, "reasons.txt"), encoding="utf-8") as lines:
        for line in lines:
            if line.startswith(suite + " "):
                _, pattern, why = line.split(maxsplit=2)
                found.append((re.compile(pattern), why.strip()))
    return found


def reason(name, known):
    return next((why for pattern, why in known if pattern.search(name)), "")


class Suite:
    """The tests of one suite, for one server."""

    def __init__(self, suite, server, logs, known):
        self.binary = os.path.join(SUITE, suite + ".test")
        self.suite = suite
        self.logs = logs
        self.known = known
        self.home = tempfile.TemporaryDirectory(prefix="suite-")
        binaries = os.path.join(self.home.name, "bin")
        os.mkdir(binaries)
        os.symlink(os.path.abspath(server), os.path.join(binaries, "etcd"))
        for tool in ("etcdctl", "etcdutl", "etcd-last-release"):
            os.symlink(os.path.join(SUITE, tool), os.path.join(binaries, tool))

    def fill(self, root):
        """Fills the directory of one test. Returns its working directory, above which it expects
        files."""
        own = os.path.join(root, "tests", self.suite)
        os.makedirs(own)
        os.mkdir(os.path.join(root, "tmp"))
        fixtures = os.path.join(SUITE, "tests", "fixtures")
        os.symlink(fixtures, os.path.join(root, "tests", "fixtures"))
        sample = "etcd.conf.yml.sample"
        os.symlink(os.path.join(SUITE, "etcd", sample), os.path.join(root, sample))
        return own

    def command(self, name):
        return [self.binary, "-test.v", "-test.run", f"^{name}$", "-bin-dir",
                os.path.join(self.home.name, "bin")]

    def run(self, name):
        """Returns PASS, FAIL, SKIP or TIMEOUT. Each test has its own process, because the suite
        skips all tests after one with a leak."""
        # The paths must be short, because tests make socket files below them.
        with tempfile.TemporaryDirectory(dir=self.home.name, prefix="") as root:
            own = self.fill(root)
            environment = dict(os.environ, E2E_TEST_MINIMAL="true", ETCD_VERIFY="all",
                               TMPDIR=os.path.join(root, "tmp"))
            began = time.monotonic()
            process = subprocess.Popen(
                NAMESPACES + ["sh", "-c", IN_NAMESPACES, "sh"] + self.command(name), cwd=own,
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                env=environment)
            try:
                limit = SHORT_TIMEOUT_S if reason(name, self.known) else TIMEOUT_S
                output, _ = process.communicate(timeout=limit)
                found = re.search(rf"^--- (PASS|FAIL|SKIP): {name}\b", output, re.MULTILINE)
                verdict = found.group(1) if found else "FAIL"
            except subprocess.TimeoutExpired:
                process.send_signal(signal.SIGKILL)
                output, _ = process.communicate()
                verdict = "TIMEOUT"
        if verdict in FAILED:
            path = os.path.join(self.logs, f"{name}.log")
            with open(path, "w", encoding="utf-8") as log:
                log.write(output)
        print(f"{verdict:7} {time.monotonic() - began:6.1f} s  {name}", flush=True)
        return verdict

    def run_all(self, names, jobs):
        """Returns the result of each test."""
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            results = dict(zip(names, pool.map(self.run, names)))
        for name in names:
            if jobs > 1 and results[name] in FAILED and not reason(name, self.known):
                print(f"second attempt, alone: {name}", flush=True)
                results[name] = self.run(name)
        return results


def test_names(suite):
    with tempfile.TemporaryDirectory() as place:
        listed = subprocess.run([os.path.join(SUITE, suite + ".test"), "-test.list", "."],
                                cwd=place, check=True, capture_output=True, text=True,
                                env=dict(os.environ, E2E_TEST_MINIMAL="true"))
    return [line for line in listed.stdout.split() if line.startswith("Test")]


def old_rows(path):
    """Returns the results in an existing table: {test: [Datum's, etcd's]}."""
    if not os.path.exists(path):
        return {}
    with open(path, encoding="utf-8") as table:
        rows = [[cell.strip() for cell in line.split("|")] for line in table
                if line.startswith("| Test")]
    return {row[1]: row[2:4] for row in rows}


def depends_on_speed(name, known):
    return reason(name, known).startswith("depends on the speed")


def outdated_rows(path, results, known):
    """Leaves out what depends on the machine, also whether a test fails or times out."""
    rows = old_rows(path)
    return [name for name, result in results.items()
            if (rows.get(name, ["-"])[0] == "pass") != (result == "PASS")
            and not depends_on_speed(name, known)]


def write_table(path, suite, column, results, known):
    """Writes these results into one column: 0 for Datum, 1 for etcd. All others stay."""
    rows = old_rows(path)
    names = test_names(suite)
    for name in names:
        cells = rows.setdefault(name, ["-", "-"])
        if name in results:
            cells[column] = results[name].lower()
    ours = [rows[name][0] for name in names]
    summary = ", ".join(f"{ours.count(verdict)} {verdict}" for verdict in sorted(set(ours)))
    lines = [f"# etcd's tests/{suite} on Datum", "",
             "This is a black-box suite of etcd 3.7.4. This command runs it and updates this page:",
             f"`tools/dev compat {suite} --table`.", "",
             f"Datum: {summary}, of {len(names)} tests.", "",
             "| test | Datum | etcd | why not |", "|---|---|---|---|"]
    for name in names:
        datum, etcd = rows[name]
        why = reason(name, known) if datum != "pass" else ""
        if datum == "skip":
            why = "the suite skips it"
        lines.append(f"| {name} | {datum} | {etcd} | {why} |")
    with open(path, "w", encoding="utf-8") as table:
        table.write("\n".join(lines) + "\n")


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suite", choices=("common", "e2e"))
    parser.add_argument("--server", required=True)
    parser.add_argument("--tests", default=".",
                        help="run only the tests whose names match this pattern")
    parser.add_argument("--reference", action="store_true", help="run the tests on etcd instead")
    parser.add_argument("--table", help="write the results into the table in this file")
    parser.add_argument("--check-table", help="fail if the table in this file is outdated")
    parser.add_argument("--jobs", type=int, default=4, help="tests that run at the same time")
    options = parser.parse_args()
    subprocess.run([os.path.join(HERE, "build.sh")], check=True)
    known = reasons(options.suite)
    names = [n for n in test_names(options.suite) if re.search(options.tests, n)]
    if not names:
        sys.exit(f"no test matches {options.tests}")
    server = os.path.join(SUITE, "etcd-reference") if options.reference else options.server
    excused = [] if options.reference else known
    logs = tempfile.mkdtemp(prefix="etcd-suite-logs-")
    results = Suite(options.suite, server, logs, excused).run_all(names, options.jobs)
    if options.table:
        write_table(options.table, options.suite, int(options.reference), results, known)
    wrong = [n for n in names if results[n] in FAILED and not reason(n, excused)]
    better = [n for n in names if results[n] == "PASS" and reason(n, excused)
              and not depends_on_speed(n, excused)]
    passed = sum(1 for n in names if results[n] == "PASS")
    print(f"{passed} of {len(names)} pass; outputs of those that do not are in {logs}")
    if better:
        print("pass, so reasons.txt must not name them: " + ", ".join(better))
    if wrong:
        print("must pass and do not: " + ", ".join(wrong))
    outdated = outdated_rows(options.check_table, results, known) if options.check_table else []
    if outdated:
        print("the table is outdated, and --table writes it: " + ", ".join(outdated))
    sys.exit(1 if wrong or outdated else 0)


if __name__ == "__main__":
    main()
