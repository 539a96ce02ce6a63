#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# go_test.sh PACKAGE [ARGUMENT...]: builds the tests of a Go package, and gives the arguments to
# run_go_tests.py. The macro go_test (defs.bzl) sets the variables GO_TEST_*.
set -euo pipefail
package=$1
shift
work=$(mktemp -d "${TEST_TMPDIR:-/tmp}/go_test.XXXXXX")
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/go/run_go.sh
source tests/go/run_go.sh

for variable in $GO_TEST_PATHS; do
  path=$(readlink -e "${!variable}")
  export "$variable=$path"
done
module=$package
until [ -e "$module/go.mod" ] || [ "$module" = . ]; do module=$(dirname "$module"); done
copy_module "$module"
# shellcheck source=/dev/null
[ -z "${GO_TEST_SETUP:-}" ] || source "$GO_TEST_SETUP"

directory=$go_module${package#"$module"}
# //tests/lint:new_files runs go vet.
go_in_turn -C "$directory" test -c -vet=off -o "$work/tests"
# The tests end before Bazel would kill them, so that Go prints where they hang.
TEST_TMPDIR=$work python3 -B tests/lint/run_go_tests.py --parallel "$GO_TEST_PARALLEL" \
  --timeout="$((TEST_TIMEOUT - SECONDS - 10))s" --run "${TESTBRIDGE_TEST_ONLY:-}" \
  "$work/tests" "$directory" "$@"
