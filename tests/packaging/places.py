# SPDX-License-Identifier: Apache-2.0
"""Where the tests find their inputs. run.py sets the variables."""

import tempfile
from pathlib import Path
from unittest import TestCase

CHECKOUT = Path(__file__).resolve().parents[2]
packages = CHECKOUT / "dist"
cache = Path.home() / ".cache/datum-tools"


def package(pattern: str) -> Path:
    (found,) = packages.glob(pattern)
    return found


def temporary(test: TestCase) -> Path:
    return Path(test.enterContext(tempfile.TemporaryDirectory(prefix="datum-test-")))
