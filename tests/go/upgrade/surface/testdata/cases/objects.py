# SPDX-License-Identifier: Apache-2.0
"""Prints rendered objects as JSON, in a form in which whatever a later chart adds is a new field."""

import json
import sys
from typing import Any

import yaml  # type: ignore[import-untyped]


def keyed(value: Any, name: str = "") -> Any:
    if isinstance(value, dict):
        return {key: keyed(inner, key) for key, inner in value.items()
                if inner not in (None, "", [], {})}
    if name == "args":
        return dict(flag.partition("=")[::2] for flag in value)
    if isinstance(value, list):
        return {item.get("name", i) if isinstance(item, dict) else i: keyed(item)
                for i, item in enumerate(value)}
    # The options of a probe are between the chart and the server.
    return value.partition("?")[0] if name == "path" else value


objects = {}
for one in filter(None, yaml.safe_load_all(sys.stdin)):
    title = f"{one['kind']}/{one['metadata']['name']}"
    if title in objects:
        print(f"{title} occurs twice", file=sys.stderr)
        sys.exit(2)
    objects[title] = one
# Nothing refers to a disruption budget by its name, which follows that of a Service.
for title in [title for title in objects if title.startswith("PodDisruptionBudget/")]:
    budget = objects.pop(title)
    objects["budget of " + budget["metadata"]["labels"]["app.kubernetes.io/name"]] = budget["spec"]
print(json.dumps(keyed(objects), separators=(",", ":")))
