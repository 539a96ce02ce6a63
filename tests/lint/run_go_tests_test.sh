#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
set -euo pipefail
# shellcheck source=tests/go/run_go.sh
source tests/go/run_go.sh
python3 -B tests/lint/run_go_tests_selftest.py
