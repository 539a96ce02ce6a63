#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the tests of the packages."""

import argparse
import os
import sys
import unittest
from pathlib import Path

import manual
import places


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--packages", type=Path, required=True, help="as built")
    parser.add_argument("--cache", type=Path, required=True, help="keeps the Debian root")
    parser.add_argument("--tests", default="", help="only the tests whose names have this part")
    options = parser.parse_args()
    places.packages, places.cache = options.packages, options.cache
    # Variables such as ETCDCTL_ENDPOINTS would send the tests' requests elsewhere.
    for name in [name for name in os.environ if name.startswith("ETCD")]:
        del os.environ[name]
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{options.tests}*"]
    tests = loader.discover(str(Path(__file__).resolve().parent), "*_test.py")
    result = unittest.TextTestRunner(verbosity=2).run(tests)
    left_out = [] if options.tests else manual.INSTALL.unused() + manual.THREE_HOSTS.unused()
    for heading in left_out:
        print(f"no test has run the commands under the heading '{heading}'")
    return 0 if result.wasSuccessful() and result.testsRun and not left_out else 1


if __name__ == "__main__":
    sys.exit(main())
