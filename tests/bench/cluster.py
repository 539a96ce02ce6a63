# SPDX-License-Identifier: Apache-2.0
"""A cluster of Datum or etcd on loopback, and the measurement of one workload on it."""

import base64
import collections
import ctypes
import itertools
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

TICKS = os.sysconf("SC_CLK_TCK")
# etcd's `benchmark` ends after a number of calls. It makes this many for each of --seconds.
GO_CALLS_PER_SECOND = 20_000
# The workload "txn" compacts at this interval.
COMPACT_SECONDS = 10


def die_with_parent():
    """Kills the new process when this process ends."""
    ctypes.CDLL(None).prctl(1, signal.SIGKILL)


def free_ports(count):
    sockets = [socket.socket() for _ in range(count)]
    for opened in sockets:
        opened.bind(("127.0.0.1", 0))
    ports = [opened.getsockname()[1] for opened in sockets]
    for opened in sockets:
        opened.close()
    return ports


def scheme_of(tls):
    return "https" if tls else "http"


class Member:
    def __init__(self, program, name, directory, client_port, peer_port, cluster, tls, flags,
                 slow=(), inner_port=0):
        self.endpoint = f"127.0.0.1:{client_port}"
        self.url = client_url = f"{scheme_of(tls)}://{self.endpoint}"
        self.tls = None
        peer_url = f"{scheme_of(tls)}://127.0.0.1:{peer_port}"
        listen_url = peer_url
        if slow:
            slow = [*slow, f"--advertised={peer_port}", f"--listening={inner_port}", "--"]
            listen_url = f"{scheme_of(tls)}://127.0.0.1:{inner_port}"
        if tls:
            self.tls = ssl.create_default_context(cafile=f"{tls}/ca.pem")
            self.tls.load_cert_chain(f"{tls}/cert.pem", f"{tls}/key.pem")
            flags = [*flags, *(f"--{side}{flag}" for side in ("", "peer-") for flag in (
                f"cert-file={tls}/cert.pem", f"key-file={tls}/key.pem",
                f"trusted-ca-file={tls}/ca.pem", "client-cert-auth"))]
        self.log_path = os.path.join(directory, f"{name}.log")
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                [*slow, program, f"--name={name}", f"--data-dir={os.path.join(directory, name)}",
                 f"--listen-client-urls={client_url}", f"--advertise-client-urls={client_url}",
                 f"--listen-peer-urls={listen_url}", f"--initial-advertise-peer-urls={peer_url}",
                 f"--initial-cluster={cluster}", "--initial-cluster-state=new",
                 "--initial-cluster-token=bench", "--log-level=error",
                 f"--quota-backend-bytes={8 << 30}", *flags],
                stdout=subprocess.PIPE if slow else log, stderr=log, start_new_session=True,
                preexec_fn=die_with_parent)
        # If no pid is printed, wait_ready shows the log.
        self.pid = int(self.process.stdout.readline() or 0) if slow else self.process.pid

    def cpu_seconds(self):
        with open(f"/proc/{self.pid}/stat", encoding="ascii") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / TICKS

    def thread_cpu_us(self):
        """The CPU time so far of all threads with the same name, without their number."""
        times = collections.Counter()
        tasks = f"/proc/{self.pid}/task"
        for task in os.listdir(tasks):
            try:
                with open(f"{tasks}/{task}/comm", encoding="utf-8") as file:
                    name = file.read().strip().rstrip("0123456789 ")
                with open(f"{tasks}/{task}/schedstat", encoding="ascii") as file:
                    times[name] += int(file.read().split()[0]) / 1000
            except (FileNotFoundError, ProcessLookupError):
                pass  # the thread has ended
        return times

    def written_bytes(self):
        with open(f"/proc/{self.pid}/io", encoding="ascii") as file:
            return next(int(line.split()[1]) for line in file if line.startswith("write_bytes:"))

    def peak_rss_bytes(self):
        return self.memory_bytes("VmHWM")

    def memory_bytes(self, kind):
        with open(f"/proc/{self.pid}/status", encoding="ascii") as file:
            for line in file:
                if line.startswith(f"{kind}:"):
                    return int(line.split()[1]) * 1024
        return 0

    def end(self):
        if self.process.poll() is None:
            self.process.terminate()
            try:
                self.process.wait(5)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()


class Pauses:
    """Pauses the members for a part of each 10 ms."""

    def __init__(self, members, percent):
        self.members = members
        self.percent = percent
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self):
        while not self.ended.wait((100 - self.percent) / 10000):
            for sent in (signal.SIGSTOP, signal.SIGCONT):
                for member in self.members:
                    member.process.send_signal(sent)
                if sent == signal.SIGSTOP:
                    time.sleep(self.percent / 10000)

    def __enter__(self):
        self.thread.start()

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()


def post(member, path, token="", **request):
    """Calls an RPC through the JSON gateway."""
    called = urllib.request.Request(f"{member.url}/v3/{path}",
                                    json.dumps(request).encode(),
                                    {"Authorization": token} if token else {})
    with urllib.request.urlopen(called, timeout=30, context=member.tls) as response:
        return json.load(response)


class Cluster:
    """A cluster with new data directories. The end of a `with` stops and deletes it."""

    def __init__(self, program, size, options, tls="", flags=(), slow=()):
        """`tls` is a directory with ca.pem, cert.pem and key.pem. `flags` are for the members.

        `slow` is the program tests/go/cmd/slow with its delays. It then runs each member.
        """
        self.options = options
        self.tls = tls
        self.directory = tempfile.mkdtemp(prefix="datum-bench.", dir=options.directory)
        self.has_users = False
        self.token = ""
        # With one seed, the gets would read exactly the keys that the puts have just written.
        self.seeds = itertools.count(1)
        ports = free_ports(3 * size)
        names = [f"n{number + 1}" for number in range(size)]
        peers = ",".join(f"{name}={scheme_of(tls)}://127.0.0.1:{port}"
                         for name, port in zip(names, ports[size:]))
        self.members = []
        try:
            for number, name in enumerate(names):
                self.members.append(Member(program, name, self.directory, ports[number],
                                           ports[size + number], peers, tls, flags, slow,
                                           ports[2 * size + number]))
            self.wait_ready()
        except BaseException:
            self.end()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.end()

    def end(self):
        for member in self.members:
            member.end()
        shutil.rmtree(self.directory, ignore_errors=True)

    def load(self, workload, *extra, endpoints=None):
        options = self.options
        endpoints = endpoints or [member.endpoint for member in self.members]
        return subprocess.run(
            [options.load, f"--endpoints={','.join(endpoints)}", f"--workload={workload}",
             f"--keys={options.keys}", f"--key_size={options.key_size}",
             f"--value_size={options.value_size}", f"--seconds={options.seconds}",
             f"--token={self.token}", f"--seed={next(self.seeds)}",
             f"--random_values={options.random_values}", f"--tls={self.tls}",
             f"--revisions={self.directory}/revisions", *extra],
            capture_output=True, text=True, timeout=options.seconds + 180, check=False,
            preexec_fn=die_with_parent)

    def wait_ready(self):
        """Waits until a write through each member succeeds."""
        until = time.monotonic() + 30
        for member in self.members:
            while True:
                if member.process.poll() is not None:
                    with open(member.log_path, encoding="utf-8", errors="replace") as log:
                        sys.exit(f"bench: a member ended:\n{log.read()[-2000:]}")
                if self.load("put", "--count=1", "--clients=1", "--connections=1",
                             endpoints=[member.endpoint]).returncode == 0:
                    break
                if time.monotonic() > until:
                    sys.exit(f"bench: {member.endpoint} takes no write within 30 s")
                time.sleep(0.1)

    def make_first_leader(self):
        """A single client talks to the first member. Its latency depends on who leads."""
        if len(self.members) == 1:
            return
        statuses = [post(member, "maintenance/status") for member in self.members]
        first = statuses[0]["header"]["member_id"]
        for member, status in zip(self.members, statuses):
            if status["header"]["member_id"] == status["leader"] != first:
                post(member, "maintenance/transfer-leadership", targetID=first)

    def token_of(self, user):
        if not self.has_users:
            return ""
        return post(self.members[0], "auth/authenticate", name=user, password="secret")["token"]

    def settle(self):
        """Waits until the members have done their background work, but at most 10 s."""
        until = time.monotonic() + 10
        # Datum flushes a second after a burst.
        time.sleep(1)
        while time.monotonic() < until:
            before = sum(member.cpu_seconds() for member in self.members)
            time.sleep(0.3)
            if sum(member.cpu_seconds() for member in self.members) - before <= 0.05:
                return

    def add_users(self):
        """Adds an administrator, and a user who may read and write all keys."""
        def change(path, **request):
            post(self.members[0], f"auth/{path}", **request)

        all_keys = base64.b64encode(b"\0").decode()
        change("role/add", name="bench")
        change("role/grant", name="bench",
             perm={"permType": "READWRITE", "key": all_keys, "range_end": all_keys})
        for user, role in (("root", "root"), ("bench", "bench")):
            change("user/add", name=user, password="secret")
            change("user/grant", user=user, role=role)

    def switch_authentication(self, on):
        """With authentication, the load comes from the user "bench"."""
        if on == self.has_users:
            return
        post(self.members[0], "auth/enable" if on else "auth/disable", self.token_of("root"))
        self.has_users = on
        self.token = self.token_of("bench")
        # The other members learn of the change a little later.
        self.wait_ready()

    def thread_cpu_us(self):
        return sum((member.thread_cpu_us() for member in self.members), collections.Counter())

    def fill(self):
        filled = self.load("fill", "--clients=16", "--connections=4")
        if filled.returncode != 0 or json.loads(filled.stdout)["failed"]:
            sys.exit(f"bench: the keys cannot be written: {filled.stderr} {filled.stdout}")
        self.settle()

    def run_go(self, workload, clients, connections):
        """Runs etcd's `benchmark`. Its ranges all read the same key."""
        options = self.options
        calls = int(options.seconds * GO_CALLS_PER_SECOND)
        verb = (["range", "0" * options.key_size] if workload == "go-range" else
                ["put", f"--key-size={options.key_size}", f"--val-size={options.value_size}",
                 f"--key-space-size={options.keys}"])
        report = subprocess.run(
            [options.benchmark, f"--endpoints={','.join(m.endpoint for m in self.members)}",
             f"--clients={clients}", f"--conns={connections}", *verb, f"--total={calls}"],
            capture_output=True, text=True, timeout=600, check=True,
            preexec_fn=die_with_parent).stdout
        if "Error distribution" in report:
            sys.exit(f"bench: {workload} failed: {report}")

        def after(label):
            return float(re.search(rf"\s{label}\s+([\d.]+)", report).group(1))

        return {"all_calls": calls, "failed": 0, "empty": 0, "throughput": after("Requests/sec:"),
                "p50_us": after("50% in") * 1e6, "p99_us": after("99% in") * 1e6,
                "p999_us": after("99.9% in") * 1e6}

    def run(self, workload, clients, connections, *extra):
        if workload == "put-serial":
            return self.run("put", 1, 1)
        if workload.startswith("go-"):
            return self.run_go(workload, clients, connections)
        ran = self.load(workload, f"--clients={clients}", f"--connections={connections}",
                        f"--compact_seconds={COMPACT_SECONDS}", *extra)
        if ran.returncode != 0:
            sys.exit(f"bench: {workload} failed: {ran.stderr.strip()} {ran.stdout.strip()}")
        return json.loads(ran.stdout)

    def measure(self, workload, clients, connections, *extra):
        self.make_first_leader()
        before = [m.cpu_seconds() for m in self.members]
        threads_before = self.thread_cpu_us()
        written_before = sum(m.written_bytes() for m in self.members)
        result = self.run(workload, clients, connections, *extra)
        # What a workload leaves behind is part of its cost, and must not disturb the next cluster.
        self.settle()
        cpu = [m.cpu_seconds() - b for m, b in zip(self.members, before)]
        # The CPU time of the servers includes the warm-up, so it is divided by all calls.
        calls = max(result["all_calls"], 1)
        result["thread_cpu_us_per_call"] = {
            name: round((time_us - threads_before[name]) / calls, 2)
            for name, time_us in self.thread_cpu_us().items()}
        result.update(cpu_seconds=[round(seconds, 2) for seconds in cpu],
                      cpu_us_per_call=round(sum(cpu) * 1e6 / calls, 2),
                      written_bytes_per_call=round(
                          (sum(m.written_bytes() for m in self.members) - written_before) / calls),
                      peak_rss_bytes=[m.peak_rss_bytes() for m in self.members])
        return result
