# SPDX-License-Identifier: Apache-2.0
"""A client that writes new keys through a Service, and remembers the acknowledged ones."""

import base64
import itertools
import json
import ssl
import threading
import time

import web
from commands import until

PREFIX = "written/"


class Writer(threading.Thread):
    def __init__(self, host: str) -> None:
        super().__init__(daemon=True)
        self.host = host
        self.tls: ssl.SSLContext | None = None
        self.password = ""
        self.headers: dict[str, str] = {}
        # The revision of each key. Each key is also its value.
        self.acknowledged: dict[str, int] = {}
        self.last_success = 0.0
        self.longest_pause = 0.0
        self.last_failure = ""
        self.done = threading.Event()

    def post(self, path: str, headers: dict[str, str], **body: str) -> web.Response:
        return web.request(f"//{self.host}:2379/v3/{path}", json.dumps(body), headers, self.tls,
                           seconds=2)

    def put(self, key: str) -> None:
        encoded = base64.b64encode(key.encode()).decode()
        status, text = self.post("kv/put", self.headers, key=encoded, value=encoded)
        if status == 200:
            now = time.monotonic()
            self.longest_pause = max(self.longest_pause, now - (self.last_success or now))
            self.last_success = now
            self.acknowledged[key] = int(json.loads(text)["header"]["revision"])
            return
        self.last_failure = text
        if self.password and status in (400, 401):
            status, text = self.post("auth/authenticate", {}, name="root", password=self.password)
            if status == 200:
                self.headers = {"Authorization": json.loads(text)["token"]}

    def run(self) -> None:
        numbers = itertools.count()
        while not self.done.wait(0.05):
            self.put(f"{PREFIX}{next(numbers):06}")

    def await_writes(self) -> None:
        enough = len(self.acknowledged) + 10
        until("ten more writes", lambda: len(self.acknowledged) >= enough, 60)

    def forget(self, after: int) -> dict[str, int]:
        """Returns the writes that a restore to this revision drops. It adds a billion to it."""
        return {key: self.acknowledged.pop(key)
                for key, revision in self.acknowledged.copy().items()
                if after < revision < after + 1_000_000_000}
