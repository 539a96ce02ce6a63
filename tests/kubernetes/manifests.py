# SPDX-License-Identifier: Apache-2.0
"""Renders a chart without a cluster."""

from pathlib import Path

import yaml  # type: ignore[import-untyped]
from api import Object
from commands import run


def render(*arguments: str | Path) -> dict[str, Object]:
    """Takes the arguments of `helm template`. Returns the objects by KIND/NAME."""
    objects = [one for one in yaml.safe_load_all(run("helm", "template", *arguments)) if one]
    names = [f"{one['kind']}/{one['metadata']['name']}" for one in objects]
    assert len(set(names)) == len(names), f"a name is rendered twice: {names}"
    return dict(zip(names, objects, strict=True))
