#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quick_start.sh COMMAND...: runs the README's first command. A put must survive kill -9.
# The command must become the server's process, as `bazel run` does.
set -euo pipefail
log=$(mktemp)
server=
trap '[ -z "$server" ] || kill -9 "$server"; rm -f "$log"' EXIT

start() {
  : >"$log"
  "$@" > >(tee "$log") 2>&1 &
  server=$!
  # Without this line, another server on the same port could answer.
  until grep -q 'ready to serve client requests' "$log"; do
    kill -0 "$server"
    sleep 1
  done
}

start "$@"
echo "quick_start: served after $SECONDS s"
etcdctl put greeting "hello $$"
kill -9 "$server"
wait "$server" || true
start "$@"
[ "$(etcdctl get --print-value-only greeting)" = "hello $$" ]
