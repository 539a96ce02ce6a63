# SPDX-License-Identifier: Apache-2.0
"""A client of the API server."""

import http.client
import json
import secrets
import ssl
import threading
from pathlib import Path
from typing import Any

import web

Object = dict[str, Any]
ADDRESS = "127.0.0.1:6443"


def path_of(kind: str, one: Object) -> str:
    return f"/api/v1/namespaces/{one['metadata']['namespace']}/{kind}/{one['metadata']['name']}"


class Api:
    def __init__(self, ca: Path) -> None:
        self.ca = ca
        self.token = secrets.token_hex()
        self.tls = ssl.create_default_context(cafile=ca)
        self.headers = {"Authorization": f"Bearer {self.token}"}

    def send(self, method: str, path: str, body: Object | None = None) -> web.Response:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        return web.request(f"https://{ADDRESS}{path}", json.dumps(body) if body else None,
                           {**self.headers, "Content-Type": kind}, self.tls, method, 60)

    def call(self, method: str, path: str, body: Object | None = None,
             tolerated: tuple[int, ...] = ()) -> Object:
        status, text = self.send(method, path, body)
        assert status in (200, 201, *tolerated), f"{method} {path}: {status} {text}"
        return dict(json.loads(text))

    def write_config(self, file: Path, namespace: str = "default") -> Path:
        cluster = {"server": f"https://{ADDRESS}", "certificate-authority": str(self.ca)}
        context = {"cluster": "test", "user": "test", "namespace": namespace}
        file.touch(0o600)
        file.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": context}]}))
        return file


class Mirror:
    """All objects of one kind. A watch keeps them current."""

    def __init__(self, api: Api, path: str) -> None:
        self.objects: dict[tuple[str, str], Object] = {}
        connection = http.client.HTTPSConnection(ADDRESS, context=api.tls)
        connection.request("GET", f"{path}?watch=true&resourceVersion=0&timeoutSeconds=86400",
                           headers=api.headers)
        self.events = connection.getresponse()
        assert self.events.status == 200, self.events.read()
        threading.Thread(target=self.follow, daemon=True).start()

    def follow(self) -> None:
        for event in map(json.loads, self.events):
            key = event["object"]["metadata"]["namespace"], event["object"]["metadata"]["name"]
            if event["type"] == "DELETED":
                del self.objects[key]
            else:
                self.objects[key] = event["object"]

    def all(self) -> list[Object]:
        return list(self.objects.values())
