# SPDX-License-Identifier: Apache-2.0
"""The image in place of etcd's."""

import re
import unittest
from pathlib import Path

import places
from containers import Container, unpack, volume
from network import Namespace
from processes import BASH, eventually, run
from registry import filled_registry

PKI = "/etc/kubernetes/pki/etcd"
PROBES = ("/livez", "/readyz", "/health?exclude=NOSPACE&serializable=true",
          "/health?serializable=false")
CERTIFICATES = """
    new="openssl req -x509 -newkey rsa:2048 -noenc"
    $new -subj /CN=etcd-ca -keyout ca.key -out ca.crt
    for name in server peer; do
      $new -subj /CN=node-1 -CA ca.crt -CAkey ca.key -keyout $name.key -out $name.crt \
        -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:node-1,IP:127.0.0.1,IP:10.0.0.5
    done
    chown --reference=. *"""


def kubeadm_command(*flags_of_version: str) -> list[str]:
    source = (places.CHECKOUT / "tests/go/deployments/kubernetes_test.go").read_text()
    return ["etcd", *re.findall(r"const flags = `([^`]+)`", source)[0].split(), *flags_of_version]


class ImageTest(unittest.TestCase):
    def setUp(self) -> None:
        repository = filled_registry(self) / "etcd"
        self.tag = run("umoci", "list", "--layout", repository).strip()
        self.image: Path = unpack(self, f"{repository}:{self.tag}")
        self.node = Namespace(self)

    def run_static_pod(self, user: int, command: list[str]) -> None:
        self.node.ip("address add 10.0.0.5/32 dev lo")
        pki = volume(self, user)
        run(*BASH, CERTIFICATES, directory=pki)
        pod = Container(self, self.image, self.node, user,
                        {"/var/lib/etcd": volume(self, user), PKI: pki}, command)
        etcdctl = ("etcdctl", "--endpoints=https://10.0.0.5:2379", f"--cacert={PKI}/ca.crt",
                   f"--cert={PKI}/peer.crt", f"--key={PKI}/peer.key")

        def probe() -> None:
            for path in PROBES:
                self.node.get(f"http://127.0.0.1:2381{path}")

        eventually(probe, pod.log)
        pod.run(*etcdctl, "put", "greeting", "hello")
        pod.kill()
        self.assertRaises(AssertionError, probe)
        pod.start()
        eventually(probe, pod.log)
        self.assertEqual(pod.run(*etcdctl, "get", "greeting"), "greeting\nhello\n")

    def test_kubeadm_1_34_as_another_user(self) -> None:
        self.run_static_pod(4711, kubeadm_command("--feature-gates=InitialCorruptCheck=true",
                                                  "--watch-progress-notify-interval=5s"))

    def test_kubeadm_1_33_as_root(self) -> None:
        self.run_static_pod(0, kubeadm_command("--experimental-initial-corrupt-check=true",
                                               "--experimental-watch-progress-notify-interval=5s"))

    def test_default_command_tag_and_etcds_tools(self) -> None:
        pod = Container(self, self.image, self.node, 60, {"/var/lib/etcd": volume(self, 60)})
        eventually(lambda: pod.run("etcdctl", "endpoint", "health"), pod.log)
        api, datum = re.findall(r"Version: (\S+)", pod.run("/usr/local/bin/etcd", "--version"))
        self.assertEqual(self.tag, f"{api}-datum.{datum}")
        pod.run("etcdctl", "snapshot", "save", "one.db")
        pod.run("/usr/local/bin/etcdutl", "snapshot", "restore", "one.db", "--data-dir=restored")
        with self.assertRaisesRegex(AssertionError, "Read-only file system"):
            pod.run("etcdctl", "snapshot", "save", "/tmp/one.db")
        self.assertTrue((self.image / "rootfs/usr/local/share/licenses/datum/libc6.copyright")
                        .exists())
