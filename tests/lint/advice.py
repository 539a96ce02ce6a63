# SPDX-License-Identifier: Apache-2.0
"""Finds advice that may destroy the last copy of the data, in messages and in the manual.

It knows only the usual phrases, and cannot judge whether a condition is the right one.
"""

import re
from collections.abc import Iterator

DESTROYS = re.compile(
    r"(?<!\ban )(?<!\bthe )(?<!\bwith )(?<!\bnot )(?<!\bnever )"
    r"\b(empty|wipe|delete|remove|erase|clear) "
    r"((the|this|that|these|those|its|their|all|each) (old |data |whole )*"
    r"(director(y|ies)|volumes?|archive|backups?)\b|`?(member/|set-aside|old_data|pvc\b))"
    r"|\b(re)?start (it|them) with (an )?empty\b|\brm -\w*r", re.IGNORECASE)
SAFEGUARD = re.compile(r"\bonly (if|when|after)\b|\bfirst (save|copy)\b", re.IGNORECASE)
# Adjacent literals are one message. The first two forms hide quotes that begin no literal.
LITERALS = re.compile(r"""//[^\n]*|'\\?"'|(?P<text>("(\\.|[^"\\\n])*"\s*)+)""")
# A paragraph with its block of commands, an item of a list, or a row of a table.
PARAGRAPH = re.compile(r"(?P<text>\S(\n+ *```.*?```|(?!\n *(\n|[*|-] |\d+\. )).)*)", re.DOTALL)
PROGRAMS = re.compile(r"(server|store|raft|client)/.*\.(cc|h|tsx?)$")
PAGES = re.compile(r"README\.md$|docs/(operations/)?[^/]*\.(md|yaml)$|packaging/.*\.(yaml|txt)$")


def covers(path: str) -> bool:
    return bool(PROGRAMS.match(path) or PAGES.match(path))


def check(path: str, text: str) -> Iterator[tuple[str, int, str, str]]:
    if not covers(path):
        return
    for piece in (LITERALS if PROGRAMS.match(path) else PARAGRAPH).finditer(text):
        words = " ".join(re.sub(r'"\s+"', "", piece["text"] or "").split())
        found = DESTROYS.search(words)
        if found and not SAFEGUARD.search(words):
            yield (path, text.count("\n", 0, piece.start()) + 1, "last copy",
                   (f"`{found[0]}` may destroy the last copy; say to move it aside, or name the "
                    "check with 'only if', 'only when', 'only after' or 'first save'"))
