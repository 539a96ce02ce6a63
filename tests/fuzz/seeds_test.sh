#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
set -euo pipefail
seeds=$(mktemp -d "${TEST_TMPDIR:-/tmp}/seeds.XXXXXX")
trap 'rm -rf "$seeds"' EXIT
python3 tests/fuzz/make_seeds.py "$seeds"
for folder in "$seeds"/*/; do
  "tests/fuzz/$(basename "$folder")_replay" "$folder"*
done
