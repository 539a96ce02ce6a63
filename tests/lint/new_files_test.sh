#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the checkout from which this test was built. The runfiles of Bazel are links to its files.
set -euo pipefail
export PYTHONDONTWRITEBYTECODE=1
# shellcheck source=tests/go/run_go.sh
source tests/go/run_go.sh
here=$(dirname "$(readlink -f tests/lint/new_files.py)")
python3 "$here/new_files_selftest.py"
python3 "$here/new_files.py" "$here/../.."
