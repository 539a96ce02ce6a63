#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh FILE [ARGUMENT...]: runs a TypeScript file of this folder with node, in Bazel's runfiles.
set -euo pipefail
file=$1
shift
modules=$(dirname "$(readlink -f "$CONSOLE_LOCK_FILE")")/node_modules
DATUM_SERVER=$(readlink -f "${DATUM_SERVER:-.}")
DATUMCTL=$(readlink -f "${DATUMCTL:-.}")
export DATUM_SERVER DATUMCTL
# shellcheck source=tests/find_nginx.sh
[ "$file" != proxy_test.ts ] || source tests/find_nginx.sh

# Not in TEST_TMPDIR: Chromium puts a socket there, and its path must be short.
work=$(mktemp -d /tmp/console.XXXXXX)
trap 'rm -rf "$work"' EXIT
export TMPDIR=$work
ln -s "$modules" "$work/node_modules"
NODE_PATH=$modules "$modules/.bin/esbuild" "tests/console/$file" --bundle --platform=node \
  --format=esm --packages=external --preserve-symlinks --sourcemap=inline --log-level=warning \
  --outfile="$work/program.mjs"
tests/own_network.sh node --enable-source-maps --test-reporter=tap "$work/program.mjs" "$@" |
  tee "$work/output"

if [[ $file == *_test.ts ]]; then
  grep -q '^# pass [1-9]' "$work/output" || { echo "no test has passed" >&2; exit 1; }
  grep -q '^# skipped 0' "$work/output" || { echo "a test was skipped" >&2; exit 1; }
fi
