# SPDX-License-Identifier: Apache-2.0
"""One of a container's probes, with its period and threshold."""

import time

import web
from api import Object


class Probe:
    def __init__(self, container: Object, kind: str, address: str) -> None:
        self.spec = container.get(f"{kind}Probe")
        self.addresses = {port["name"]: f"{address}:{port['containerPort']}"
                          for port in container.get("ports", [])}
        self.due = 0.0
        self.failures = 0
        # None until the first success, or enough failures.
        self.passes: bool | None = None if self.spec else True

    def look(self) -> bool | None:
        if self.spec and time.monotonic() >= self.due:
            self.due = time.monotonic() + self.spec["periodSeconds"]
            target = self.spec["httpGet"]
            url = f"http://{self.addresses[target['port']]}{target['path']}"
            if web.request(url, seconds=self.spec["timeoutSeconds"]).status == 200:
                self.passes, self.failures = True, 0
            else:
                self.failures += 1
                if self.failures >= self.spec["failureThreshold"]:
                    self.passes = False
        return self.passes
