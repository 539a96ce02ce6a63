# SPDX-License-Identifier: Apache-2.0
"""Takes commands from pages of the manual, so that the tests run what a user reads."""

import re

import places


class Page:
    def __init__(self, name: str) -> None:
        self.blocks: dict[str, str] = {}
        self.used: set[str] = set()
        heading = ""
        text = (places.CHECKOUT / "docs/operations" / name).read_text()
        for found in re.finditer(r"(?ms)^#+ ([^\n]+)|^```(\w*)\n(.*?)^```", text):
            heading = found[1] or heading
            if found[2] == "sh":
                self.blocks[heading] = self.blocks.get(heading, "") + found[3]

    def commands(self, heading: str) -> str:
        self.used.add(heading)
        return self.blocks[heading]

    def unused(self) -> list[str]:
        return sorted(self.blocks.keys() - self.used)


INSTALL = Page("install.md")
THREE_HOSTS = Page("three-hosts.md")
