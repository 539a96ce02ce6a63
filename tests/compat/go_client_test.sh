#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# go_client_test.sh SERVER: generates the code of the Go client and compares it with the committed
# code. Then runs the client's example on three members.
set -euo pipefail
server=$(readlink -f "$1")
work=$(mktemp -d "${TEST_TMPDIR:-/tmp}/go_client_test.XXXXXX")
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/go/run_go.sh
source tests/go/run_go.sh

mkdir -p "$work/root/client"
cp -RL client/go "$work/root/client/go"
cp -RL proto "$work/root/proto"
chmod -R u+w "$work/root"
cp -R "$work/root/client/go" "$work/committed"
"$work/root/client/go/generate.sh"
diff -r "$work/committed" "$work/root/client/go"

build_with_cluster
go_in_turn -C "$work/root/client/go" build -o "$work/example" ./example
GOGC=400 go -C "$work/root/client/go" vet ./...
# shellcheck disable=SC2016
"$work/with_cluster" -members 3 -server "$server" -- \
  bash -c '"$0" --endpoints="$ENDPOINTS"' "$work/example" | tee "$work/output"
# There are three writes, and each is read through three members.
[ "$(grep -c 'written through' "$work/output")" = 9 ]
