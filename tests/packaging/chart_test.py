# SPDX-License-Identifier: Apache-2.0
"""Renders the chart, and does the work of the kubelet and of the cluster's DNS for its pods."""

import base64
import json
import os
import unittest
from pathlib import Path

import places
import yaml
from containers import Container, unpack, volume
from manual import INSTALL
from network import Namespace, Network
from processes import BASH, eventually, run, start, stop
from registry import filled_registry

TOOLS = os.environ["DATUM_KUBERNETES_TOOLS"]
DOMAIN = "default.svc.cluster.local"
# There is no Kubernetes, so the commands of the manual print their objects.
WITHOUT_KUBERNETES = f"""
    helm() {{ test $1 = install; shift; {TOOLS}/helm template "$@" $MORE; }}
    kubectl() {{ echo ---; {TOOLS}/kubectl "$@" --dry-run=client -o yaml; }}
"""


class Pod:
    """One pod of the StatefulSet. All that it runs and mounts comes from the objects."""

    def __init__(self, test: "ChartTest", number: int, network: Namespace) -> None:
        members = test.objects["StatefulSet", "datum"]["spec"]
        spec = members["template"]["spec"]
        (self.spec,) = spec["containers"]
        self.name, self.address = f"datum-{number}", f"10.0.0.{number + 1}"
        user = spec["securityContext"]["runAsUser"]
        self.volumes = {claim["metadata"]["name"]: volume(test, user)
                        for claim in members["volumeClaimTemplates"]}
        for source in spec["volumes"] or []:
            directory = self.volumes[source["name"]] = volume(test, user)
            secret = test.objects["Secret", source["secret"]["secretName"]]
            for name, content in secret["data"].items():
                (directory / name).write_bytes(base64.b64decode(content))
        command = self.spec["command"] + self.spec["args"]
        for variable in self.spec["env"]:
            value = {"metadata.name": self.name}[variable["valueFrom"]["fieldRef"]["fieldPath"]]
            command = [word.replace(f"$({variable['name']})", value) for word in command]
        mounts = {mount["mountPath"]: self.volumes[mount["name"]]
                  for mount in self.spec["volumeMounts"]}
        mounts["/etc/resolv.conf"] = test.work / "resolv.conf"
        self.hub = test.network.hub
        self.container = Container(test, test.image(self.spec["image"]), network, user, mounts,
                                   command)

    def probe(self, kind: str) -> None:
        request = self.spec[f"{kind}Probe"]["httpGet"]
        ports = {port["name"]: port["containerPort"] for port in self.spec["ports"]}
        self.hub.get(f"http://{self.address}:{ports[request['port']]}{request['path']}")

    def await_probes(self, *kinds: str) -> None:
        eventually(lambda: [self.probe(kind) for kind in kinds], self.container.log)


class ChartTest(unittest.TestCase):
    def setUp(self) -> None:
        self.work = places.temporary(self)
        self.chart = places.package("*.tgz")
        self.network = Network(self)
        self.images: dict[str, Path] = {}

    def image(self, name: str) -> Path:
        if name not in self.images:
            self.images[name] = unpack(self, name)
        return self.images[name]

    def render(self, heading: str, more: str) -> None:
        (self.work / self.chart.name).symlink_to(self.chart)
        text = run(*self.network.hub.enter, "env", f"REPOSITORY={filled_registry(self)}/datum",
                   f"MORE={more}", *BASH, WITHOUT_KUBERNETES + INSTALL.commands(heading),
                   directory=self.work)
        self.objects = {(one["kind"], one["metadata"]["name"]): one
                        for one in yaml.safe_load_all(text) if one}
        members = self.objects["StatefulSet", "datum"]["spec"]
        labels = members["template"]["metadata"]["labels"].items()
        budget = self.objects["PodDisruptionBudget", "datum"]["spec"]
        headless = self.objects["Service", members["serviceName"]]["spec"]
        service = self.objects["Service", "datum"]["spec"]
        for selector in (members["selector"]["matchLabels"], budget["selector"]["matchLabels"],
                         headless["selector"], service["selector"]):
            self.assertTrue(selector and selector.items() <= labels, selector)
        self.assertEqual((members["replicas"], budget["maxUnavailable"]), (3, 1))
        # start_cluster does what these settings ask of Kubernetes.
        self.assertEqual(members["podManagementPolicy"], "Parallel")
        self.assertEqual((headless["clusterIP"], headless["publishNotReadyAddresses"]),
                         ("None", True))
        self.domain = f"{members['serviceName']}.{DOMAIN}"

    def start_cluster(self) -> list[Pod]:
        (self.work / "resolv.conf").write_text(f"nameserver {Network.HUB_ADDRESS}\n")
        records = [f"--host-record=datum-{n}.{self.domain},10.0.0.{n + 1}" for n in range(3)]
        self.addCleanup(stop, start(
            self.work / "dns.log", *self.network.hub.enter, "dnsmasq", "--no-daemon", "--no-resolv",
            "--no-hosts", "--conf-file=/dev/null", "--local=/#/", *records,
            "--host-record=datum.default.svc,10.0.0.2"))
        pods = [Pod(self, 0, self.network.host(1))]
        # A member without a quorum must get no clients, and must not be restarted.
        pods[0].await_probes("startup", "liveness")
        self.assertRaises(AssertionError, pods[0].probe, "readiness")
        pods += [Pod(self, number, self.network.host(number + 1)) for number in (1, 2)]
        for pod in pods:
            pod.await_probes("startup", "liveness", "readiness")
        return pods

    def check_cluster(self, pods: list[Pod], scheme: str, *flags: str) -> None:
        def datumctl(host: str, *command: str) -> str:
            return pods[2].container.run("datumctl", f"--endpoints={scheme}://{host}:2379", *flags,
                                         *command)

        service = "datum.default.svc"
        statuses = json.loads(datumctl(service, "endpoint", "status", "--cluster", "-w", "json"))
        self.assertEqual(len({one["Status"]["header"]["member_id"] for one in statuses}), 3)
        self.assertEqual(len({one["Status"]["leader"] for one in statuses}), 1)
        self.assertEqual(datumctl(service, "member", "list").count(f" {scheme}://"), 6)
        pods[0].container.kill()
        eventually(lambda: datumctl(service, "put", "greeting", "hello"))
        pods[0].container.start()
        pods[0].await_probes("readiness")
        for pod in pods:
            self.assertEqual(datumctl(f"{pod.name}.{self.domain}", "get", "greeting"),
                             "greeting\nhello\n")

    def test_lint_and_wrong_values(self) -> None:
        helm = (*self.network.hub.enter, f"{TOOLS}/helm")
        image = "--set=image.repository=datum"
        for values in ("members=3", "tls.clientSecret=a,tls.peerSecret=b,backup.enabled=false"):
            run(*helm, "lint", "--strict", self.chart, image, f"--set={values}")
        run(*helm, "lint", self.chart)
        for values, reason in (("image.repository=", "set image.repository"),
                               ("members=0", "members"), ("tls.secret=a", "secret")):
            with self.assertRaisesRegex(AssertionError, f"(?s)Error: .*{reason}"):
                run(*helm, "template", self.chart, image, f"--set={values}")

    def test_cluster_without_tls(self) -> None:
        self.render("Without TLS", "")
        self.check_cluster(self.start_cluster(), "http")

    def test_cluster_with_tls(self) -> None:
        self.render("With TLS", "--set=backup.enabled=false")
        pods = self.start_cluster()
        ca = "--cacert=/etc/datum/client/ca.crt"
        client, peer = ((f"--cert=/etc/datum/{port}/tls.crt", f"--key=/etc/datum/{port}/tls.key")
                        for port in ("client", "peer"))
        self.check_cluster(pods, "https", ca, *client)
        for certificate in ((), peer):
            with self.assertRaisesRegex(AssertionError, "certificate"):
                pods[0].container.run("datumctl", "--endpoints=https://datum.default.svc:2379", ca,
                                      *certificate, "get", "greeting")

    def test_scheduled_backups(self) -> None:
        self.render("Without TLS", "--set=backup.interval=2s")
        pod = self.start_cluster()[0]
        pod.container.run("datumctl", "put", "greeting", "hello")

        def check_newest_backup() -> None:
            backups = sorted(pod.volumes["backups"].glob("*.db"))
            self.assertTrue(backups)
            status = pod.container.run("datumctl", "snapshot", "status", "-w", "json",
                                       f"/var/backups/datum/{backups[-1].name}")
            self.assertEqual(json.loads(status)["revision"], 2)

        eventually(check_newest_backup, pod.container.log)
