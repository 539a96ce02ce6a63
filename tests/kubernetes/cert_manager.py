# SPDX-License-Identifier: Apache-2.0
"""A stand-in for cert-manager with CA issuers. It writes the Secrets that Certificates lack."""

from pathlib import Path

from api import Api, Mirror
from authority import Authority

USAGES = {"server auth": "serverAuth", "client auth": "clientAuth"}


class CertManager:
    def __init__(self, api: Api, home: Path, secrets: Mirror) -> None:
        self.api, self.home, self.secrets = api, home, secrets
        self.certificates = Mirror(api, "/apis/cert-manager.io/v1/certificates")

    def sync(self) -> None:
        for certificate in self.certificates.all():
            spec, namespace = certificate["spec"], certificate["metadata"]["namespace"]
            if (namespace, spec["secretName"]) in self.secrets.objects:
                continue
            files = Authority(self.home / spec["issuerRef"]["name"]).issue(
                [f"DNS:{name}" for name in spec["dnsNames"]],
                [USAGES[usage] for usage in spec["usages"] if usage in USAGES])
            # The mirror may not yet show the Secret from the last round.
            self.api.call("POST", f"/api/v1/namespaces/{namespace}/secrets", {
                "metadata": {"name": spec["secretName"]}, "type": "kubernetes.io/tls",
                "stringData": {path.name: path.read_text() for path in files.iterdir()}}, (409,))
