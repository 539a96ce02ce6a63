#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# npm_test.sh SERVER [short_tokens]: runs npm's etcd3 on one member, and on three members that are
# killed and restarted, with TLS and as a user with a password.
set -euo pipefail
server=$(readlink -f "$1")
work=$(mktemp -d "${TEST_TMPDIR:-/tmp}/npm_test.XXXXXX")
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/go/run_go.sh
source tests/go/run_go.sh

cp -RL tests/compat/npm_etcd3 "$work/suite"
chmod -R u+w "$work/suite"
(cd "$work/suite" && npm install --silent --no-audit --no-fund)
build_with_cluster
suite() { # FLAG...
  "$work/with_cluster" "$@" -server "$server" -- node "$work/suite/suite.js"
}
if [ "${2:-}" = short_tokens ]; then
  # The client's tokens expire whenever it pauses.
  suite -members 3 -users -flags=--auth-token-ttl=1 -kill 4s
  exit
fi
# The runs mostly wait, so they run at the same time.
runs=()
suite -members 1 && suite -members 1 -tls &
runs+=($!)
suite -members 3 -tls -kill 4s &
runs+=($!)
CHANGE_RIGHTS=1 suite -members 3 -users &&
  EXPIRE_TOKEN=1 suite -members 1 -users -flags=--auth-token-ttl=5 &
runs+=($!)
status=0
for run in "${runs[@]}"; do wait "$run" || status=1; done
exit $status
