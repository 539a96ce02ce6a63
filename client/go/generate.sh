#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Generates the Go messages and stubs from proto/. The result is committed, so that users do not
# need protoc. This script needs protoc and Go. It gets the plugins from the Go proxy.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."

plugins=$(mktemp -d)
trap 'rm -rf "$plugins"' EXIT
GOBIN=$plugins go install google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.12
GOBIN=$plugins go install google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.6.2

PATH=$plugins:$PATH protoc -I. \
  --go_out=client/go --go_opt=module=datum.dev/client/go \
  --go-grpc_out=client/go --go-grpc_opt=module=datum.dev/client/go \
  proto/etcd/{auth,kv,rpc,v3election,v3lock}.proto \
  proto/{applications,archive,cluster_format,configuration,limits,policy,rollout}.proto

# internal/registry has the reason.
stubs=(client/go/{authpb/auth,mvccpb/kv,etcdserverpb/rpc}.pb.go
  client/go/{v3electionpb/v3election,v3lockpb/v3lock}.pb.go)
sed -i -e 's|^import ($|&\n"datum.dev/client/go/internal/registry"|' \
  -e 's|File: protoimpl.DescBuilder{|TypeRegistry: registry.Types,\n&|' \
  -e 's|File: protoimpl.DescBuilder{|&\nFileRegistry: registry.Files,|' "${stubs[@]}"
gofmt -w "${stubs[@]}"
