# SPDX-License-Identifier: Apache-2.0
"""A stand-in for the scheduler and the kubelet. It runs each pod under runc, and reports on it."""

import subprocess
import threading
import time
from collections import defaultdict
from pathlib import Path

import container
import network
from api import Api, Mirror, Object, path_of
from commands import start
from probe import Probe
from volumes import Volumes


class Kubelet:
    def __init__(self, api: Api, work: Path, images: dict[str, Path]) -> None:
        self.api, self.work, self.images = api, work, images
        self.runc = ("runc", f"--root={work}/runc")
        self.volumes = Volumes(api, work / "volumes")
        self.pods = Mirror(api, "/api/v1/pods")
        self.workers: dict[str, PodWorker] = {}
        # Namespaces and names of pods that cannot start, as if their nodes were down.
        self.held: set[tuple[str, str]] = set()
        # By namespace: the members that have ended badly, although no test has killed them.
        self.crashes: dict[str, list[str]] = defaultdict(list)

    def sync(self) -> None:
        self.volumes.provision()
        for pod in self.pods.all():
            if pod["metadata"]["uid"] not in self.workers:
                worker = self.workers[pod["metadata"]["uid"]] = PodWorker(self, pod)
                worker.start()


class PodWorker(threading.Thread):
    def __init__(self, kubelet: Kubelet, pod: Object) -> None:
        super().__init__(daemon=True)
        self.kubelet, self.pod = kubelet, pod
        self.uid = pod["metadata"]["uid"]
        self.namespace, name = self.key = pod["metadata"]["namespace"], pod["metadata"]["name"]
        self.id = f"{self.namespace}.{name}"
        self.log = kubelet.work / self.namespace / f"{name}.log"
        self.bundle = kubelet.work / "pods" / self.uid
        self.bundle.mkdir(parents=True)
        (self.container,) = pod["spec"]["containers"]
        self.reported: tuple[str, bool] | None = None
        self.address = ""

    def deleted(self) -> bool:
        now = self.kubelet.pods.objects.get(self.key, {}).get("metadata", {})
        return now.get("uid") != self.uid or "deletionTimestamp" in now

    def held(self) -> bool:
        return self.key in self.kubelet.held

    def prepare_volumes(self) -> bool:
        return all(self.kubelet.volumes.prepare(self.namespace, volume, self.bundle)
                   for volume in self.pod["spec"].get("volumes", []))

    def tell(self, method: str, part: str, body: Object) -> bool:
        """Returns false if the pod is gone, or was replaced by one with its name."""
        answer = self.kubelet.api.call(method, path_of("pods", self.pod) + part, body, (404, 409))
        return bool(answer["status"] != "Failure")

    def report(self, phase: str, ready: bool = False) -> None:
        if self.reported != (phase, ready):
            self.reported = phase, ready
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            self.note(f"{now} {phase}, ready: {ready}")
            self.tell("PATCH", "/status", {"status": {
                "phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}],
                "conditions": [{"type": "Ready", "status": str(ready),
                                "lastTransitionTime": now}]}})

    def note(self, text: str) -> None:
        with self.log.open("a") as file:
            file.write(f"kubelet: {text}\n")

    def run(self) -> None:
        while self.held() or not self.prepare_volumes():
            if self.deleted():
                return
            time.sleep(0.2)
        binding = {"metadata": {"name": self.key[1], "uid": self.uid}, "target": {"name": "node"}}
        if not self.tell("POST", "/binding", binding):
            return
        with network.pod_network() as (namespace, self.address):
            image = self.kubelet.images[self.container["image"]]
            container.write_bundle(self.bundle, self.pod, image, namespace, self.kubelet.volumes)
            code = self.keep_running()
        self.report("Failed" if code else "Succeeded")
        while not self.deleted():
            time.sleep(0.2)
        self.tell("DELETE", "", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def keep_running(self) -> int:
        """Restarts the container with the kubelet's back-off. Returns the last exit code."""
        pause = 0
        while True:
            code = self.run_container()
            self.note(f"exit code {code}")
            if self.pod["spec"]["restartPolicy"] == "Never" or self.held():
                return code
            if code:
                self.kubelet.crashes[self.namespace].append(f"{self.key[1]}: code {code}")
            self.report("Running")
            due, pause = time.monotonic() + pause, max(10, 2 * pause)
            while time.monotonic() < due and not self.deleted():
                time.sleep(0.2)
            if self.deleted():
                return code

    def run_container(self) -> int:
        process = start(self.log, *self.kubelet.runc, "run", f"--bundle={self.bundle}", self.id)
        startup, liveness, readiness = (Probe(self.container, kind, self.address)
                                        for kind in ("startup", "liveness", "readiness"))
        time.sleep(0.5)
        while process.poll() is None and not self.deleted() and not self.held():
            self.prepare_volumes()
            started = startup.passes or startup.look()
            if started is False or (started and liveness.look() is False):
                self.kubelet.crashes[self.namespace].append(f"{self.key[1]}: not alive")
                break
            self.report("Running", bool(started and readiness.look()))
            time.sleep(0.2)
        due = time.monotonic() + self.pod["spec"]["terminationGracePeriodSeconds"]
        while process.poll() is None:
            if self.held() or time.monotonic() > due:
                subprocess.run([*self.kubelet.runc, "kill", self.id, "KILL"], check=False,
                               capture_output=True)
            else:
                # runc passes it on. Linux drops it for a process 1 that is still being loaded.
                process.terminate()
            time.sleep(0.1)
        return process.returncode
