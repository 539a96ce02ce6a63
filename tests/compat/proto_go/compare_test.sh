#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Compares the .proto files with the descriptors of go.etcd.io/etcd/api/v3 at 3.7.5. Then checks
# that a changed field number is found.
set -euo pipefail

work=$(mktemp -d "${TEST_TMPDIR:-/tmp}/proto_go.XXXXXX")
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/go/run_go.sh
source tests/go/run_go.sh
protos=(proto/etcd/{auth,kv,membership,rpc,raft_internal,v3lock,v3election}.proto)
# The others import them.
own=(proto/{applications,clock,configuration,limits,policy,policy_records,retention,rollout}.proto)
protos+=("${own[@]}")

copy_module tests/compat/proto_go
go_in_turn -C "$go_module" build -o "$work/compare" .

protoc -I. --descriptor_set_out="$work/ours" "${protos[@]}"
"$work/compare" "$work/ours"

mkdir -p "$work/changed/proto/etcd"
cp -L proto/etcd/*.proto "$work/changed/proto/etcd"
cp -L "${own[@]}" "$work/changed/proto"
chmod u+w "$work"/changed/proto/etcd/*
sed -i 's/bool keys_only = 8;/bool keys_only = 88;/' "$work/changed/proto/etcd/rpc.proto"
(cd "$work/changed" && protoc -I. --descriptor_set_out=../changed.set "${protos[@]}")
if "$work/compare" "$work/changed.set" >"$work/found"; then
  echo "a changed field number was not found"
  exit 1
fi
grep -q '^field etcdserverpb.RangeRequest.keys_only: ' "$work/found"
