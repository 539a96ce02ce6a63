# SPDX-License-Identifier: Apache-2.0
"""SeaweedFS as an S3 server for the pods, with TLS from a private CA."""

import json
import subprocess
from pathlib import Path

from authority import Authority
from commands import start, until
from network import NODE_ADDRESS

KEY_ID, SECRET_KEY = "datum", "secret-of-the-test"
ENDPOINT = f"https://{NODE_ADDRESS}:8333"


class S3:
    def __init__(self, home: Path) -> None:
        files = Authority(home).issue([f"IP:{NODE_ADDRESS}"])
        self.ca = files / "ca.crt"
        (home / "s3.json").write_text(json.dumps({"identities": [{
            "name": "datum", "actions": ["Admin"],
            "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET_KEY}]}]}))
        start(home / "log", "weed", "-logtostderr", "server", "-dir=.", f"-ip={NODE_ADDRESS}",
              "-master.telemetry=false", "-volume.max=64", "-volume.minFreeSpace=0",
              "-filer.localSocket=filer.sock", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
              "-s3.localSocket=s3.sock", f"-s3.cert.file={files}/tls.crt",
              f"-s3.key.file={files}/tls.key")

    def put(self, name: str, file: Path) -> bool:
        return subprocess.run(
            ["curl", "--silent", "--fail", "--max-time", "30", "--cacert", self.ca,
             "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{KEY_ID}:{SECRET_KEY}",
             "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "--upload-file", file,
             f"{ENDPOINT}/datum/{name}"], check=False).returncode == 0

    def await_bucket(self) -> None:
        # An administrator's first object creates the bucket.
        until("S3 takes an object", lambda: self.put("ready", self.ca))


def url(name: str) -> str:
    return f"s3://datum/{name}?endpoint={ENDPOINT}"
