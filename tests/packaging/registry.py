# SPDX-License-Identifier: Apache-2.0
"""A directory in place of a registry."""

from pathlib import Path
from unittest import TestCase

import places
from manual import INSTALL
from processes import BASH, run


def filled_registry(test: TestCase) -> Path:
    """Copies the image as the manual says. Each repository is an OCI layout in the directory."""
    registry = places.temporary(test)
    run("env", f"REGISTRY=oci:{registry}", *BASH, INSTALL.commands("Image"),
        directory=places.packages)
    return registry
