#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
set -euo pipefail
# shellcheck source=tests/kubernetes/find_helm.sh
source tests/kubernetes/find_helm.sh
exec python3 -B tests/kubernetes/render_test.py
