#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the checkout from which this test was built. The runfiles of Bazel are links to its files.
set -euo pipefail
export PYTHONDONTWRITEBYTECODE=1
here=$(dirname "$(readlink -f tests/lint/go_tests.py)")
python3 "$here/go_tests_selftest.py"
python3 "$here/go_tests.py" "$here/../.." tests/lint/go_targets.xml
