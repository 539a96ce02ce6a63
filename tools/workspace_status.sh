#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Bazel runs this before each build. It prints the commit that `--version` shows.
set -euo pipefail

# Unpacked sources may lie inside the checkout of another project.
if [ -e .git ] && commit=$(git rev-parse --short=12 HEAD 2>/dev/null); then
  git --no-optional-locks diff --quiet HEAD || commit+=-modified
else
  commit=unknown
fi
echo "STABLE_COMMIT $commit"
