# SPDX-License-Identifier: Apache-2.0
"""A release of the chart in a namespace of its own, as a scenario sees it."""

import json
import os
import shlex
import ssl
import sys
import time
from pathlib import Path

import s3
import web
from api import Object
from commands import run, until
from volumes import project
from world import World
from writer import PREFIX, Writer

PASSWORD = "first-password"
# The longest time without a write in a job that keeps the cluster up. A request to a pod that has
# just gone costs the writer 2 s, and an election on a busy machine about as much.
PAUSE_SECONDS_MAX = 10
# The stand-in for the kubelet has no port for `kubectl exec`.
KUBECTL = """kubectl() {
  if [ "$1" = exec ]; then runc "$RUNC_ROOT" exec "$NAMESPACE.$2" "${@:4}"
  else command kubectl "$@"; fi
}
"""
ARGO = f"""helm() {{
  {shlex.join([sys.executable, "-B", str(Path(__file__).with_name("argo.py"))])} "$@"
}}
"""


class Release:
    def __init__(self, world: World, namespace: str, argo: bool) -> None:
        self.world, self.namespace, self.argo = world, namespace, argo
        self.api, self.kubelet = world.api, world.kubelet
        self.home = world.work / namespace
        self.home.mkdir()
        self.writer = Writer(f"datum.{namespace}.svc")
        self.pauses: list[str] = []
        self.variables = {
            **os.environ, "NAMESPACE": namespace, "CHART": str(world.new.chart),
            "KUBECONFIG": str(self.api.write_config(self.home / "kubeconfig", namespace)),
            "REPOSITORY": "datum", "PASSWORD": PASSWORD, "RUNC_ROOT": self.kubelet.runc[1],
            "URL": s3.url(namespace), "KEY_ID": s3.KEY_ID, "SECRET_KEY": s3.SECRET_KEY}
        self.api.call("POST", "/api/v1/namespaces", {"metadata": {
            "name": namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.sh("kubectl create quota all --hard=requests.cpu=8,limits.memory=16Gi")

    def sh(self, script: str) -> str:
        with (self.home / "commands.log").open("a") as log:
            log.write(f"{time.strftime('%X', time.gmtime())} {script}\n")
        return run("bash", "-euo", "pipefail", "-c", KUBECTL + ARGO * self.argo + script,
                   directory=self.home, environment=self.variables)

    def follow(self, heading: str, *values: str) -> None:
        """Runs the manual's commands. The last one gets more values."""
        self.world.headings_left.discard(heading)
        self.sh(f"{self.world.manual[heading].rstrip()} {as_flags(values)}")

    def install(self, *values: str) -> None:
        self.follow("Install", *values)

    def upgrade(self, *values: str) -> None:
        self.sh(f'helm upgrade datum "$CHART" --reuse-values {as_flags(values)}')

    def datumctl(self, *words: str, pod: str = "datum-0") -> str:
        return run(*self.kubelet.runc, "exec", f"{self.namespace}.{pod}", "datumctl", *words)

    def objects(self, kind: str, group: str = "api/v1") -> dict[str, Object]:
        found = self.api.call("GET", f"/{group}/namespaces/{self.namespace}/{kind}")
        return {one["metadata"]["name"]: one for one in found["items"]}

    def pods(self) -> dict[str, Object]:
        """Those of members."""
        return {pod["metadata"]["name"]: pod for pod in self.kubelet.pods.all()
                if pod["metadata"]["namespace"] == self.namespace and "subdomain" in pod["spec"]}

    def uids(self, kind: str) -> set[str]:
        return {one["metadata"]["uid"] for one in self.objects(kind).values()}

    def log(self, pod: str) -> str:
        """What the pod has logged since its last exit."""
        return (self.home / f"{pod}.log").read_text().rpartition("kubelet: exit code")[2]

    def volume(self, claim: str) -> Path:
        return until(f"{claim} is bound",
                     lambda: self.kubelet.volumes.of_claim(self.namespace, claim))

    def tls(self, secret: str, own: str = "") -> ssl.SSLContext:
        """Trusts the CA of one Secret, and has the certificate of `own`."""
        def files(name: str) -> Path:
            found = until(name, lambda: self.kubelet.volumes.secret(self.namespace, name))
            return project(found, self.home / name)

        context = ssl.create_default_context(cafile=files(secret) / "ca.crt")
        if own:
            context.load_cert_chain(files(own) / "tls.crt", files(own) / "tls.key")
        return context

    def serves(self, pod: str) -> bool:
        address = self.pods().get(pod, {}).get("status", {}).get("podIP")
        return bool(address) and web.request(f"http://{address}:2381/readyz").status == 200

    def rolled_out(self, pods: int) -> bool:
        time.sleep(0.5)
        assert not self.kubelet.crashes[self.namespace], self.kubelet.crashes[self.namespace]
        return all(
            one["status"].get("observedGeneration") == one["metadata"]["generation"]
            and all(one["status"].get(count) == one["spec"]["replicas"]
                    for count in ("replicas", "readyReplicas", "updatedReplicas"))
            for one in self.objects("statefulsets", "apis/apps/v1").values()
        ) and len(self.pods()) == pods and all(map(self.serves, self.pods()))

    def keys(self, pod: str, *flags: str) -> set[str]:
        lines = self.datumctl("get", "--prefix", PREFIX, *flags, pod=pod).splitlines()
        assert lines[::2] == lines[1::2], f"{pod} has a wrong value"
        return set(lines)

    def settle(self, pods: int = 3) -> None:
        until(f"{pods} pods are current and ready", lambda: self.rolled_out(pods), 240)
        if self.writer.ident is None:
            self.writer.start()
        self.writer.await_writes()

    def check(self, voters: int = 3, readers: int = 0, downtime: bool = False) -> None:
        """Waits for the end of a job. The pods must be the members, and must have all writes."""
        self.settle(voters + readers)
        pods = sorted(self.pods())
        members = json.loads(self.datumctl("member", "list", "-w", "json", pod=pods[0]))["members"]
        assert sorted(member.get("name", "") for member in members) == pods, members
        assert sum(member.get("isLearner", False) for member in members) == readers, members
        written = set(self.writer.acknowledged)
        for pod in pods:
            lost = written - self.keys(pod)
            assert not lost, f"{pod} lacks {len(lost)} of {len(written)} writes, from {min(lost)}"
        assert not self.kubelet.crashes[self.namespace], self.kubelet.crashes[self.namespace]
        pause, self.writer.longest_pause = self.writer.longest_pause, 0
        self.pauses.append(f"({pause:.1f})" if downtime else f"{pause:.1f}")
        assert downtime or pause < PAUSE_SECONDS_MAX, f"no write for {pause:.1f} s"

    def delete(self, kind: str, *names: str) -> None:
        """kubectl's own wait can hang if a controller makes a new object of the same name."""
        old = {one["metadata"]["uid"] for name, one in self.objects(kind).items() if name in names}
        self.sh(f"kubectl delete --wait=false --ignore-not-found {kind} {' '.join(names)}")
        until(f"the {kind} are gone", lambda: not old & self.uids(kind))

    def take_down(self, *pods: str) -> None:
        """Kills the pods. Their successors do not start before bring_up."""
        old = {self.pods()[pod]["metadata"]["uid"] for pod in pods}
        self.kubelet.held.update((self.namespace, pod) for pod in pods)
        until("the pods are gone", lambda: not old & self.uids("pods"))

    def bring_up(self, *pods: str) -> None:
        self.kubelet.held.difference_update((self.namespace, pod) for pod in pods)

    def discard_volumes(self, *pods: str, volumes: tuple[str, ...] = ("data",)) -> None:
        """The pods must be down. Their successors get new claims."""
        self.delete("persistentvolumeclaims", *(f"{one}-{pod}" for pod in pods for one in volumes))
        self.delete("pods", *pods)

    def lose(self, *pods: str, volumes: tuple[str, ...] = ("data",)) -> None:
        self.take_down(*pods)
        self.discard_volumes(*pods, volumes=volumes)
        self.bring_up(*pods)

    def close(self) -> None:
        self.writer.done.set()
        self.sh("kubectl get events,pods,statefulsets,jobs >objects.log\n"
                "kubectl delete statefulsets,jobs --all; kubectl delete pvc --all")


def as_flags(values: tuple[str, ...]) -> str:
    return shlex.join(f"--set={value}" for value in values)
