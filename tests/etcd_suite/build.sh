#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Builds etcd 3.7.4's tools and its suites tests/common and tests/e2e with modules from the Go
# proxy. The results are in $DATUM_ETCD_SUITE (~/.cache/datum-etcd-suite): etcd-reference,
# etcd-last-release (3.6), etcdctl, etcdutl, benchmark, common.test, e2e.test, and the links
# `etcd` and `tests` to source directories that the suites read. Does nothing if they exist.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
# shellcheck source=tests/go/find_go.sh
source "$here/../go/find_go.sh"
# Packages are built by path, because `go install` refuses modules whose go.mod has replace lines.
GOFLAGS+=" -mod=mod"

out=${DATUM_ETCD_SUITE:-$HOME/.cache/datum-etcd-suite}
[ -e "$out/done-3.7.4-e2e" ] && exit 0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R "$here/go.mod" "$here/last_release" "$work/"
mkdir -p "$out"
cd "$work"
echo "etcd_suite: builds etcd 3.7.4's tools and suites into $out (some minutes)" >&2
go build -o "$out/" go.etcd.io/etcd/etcdctl/v3 go.etcd.io/etcd/etcdutl/v3
go build -o "$out/etcd-reference" go.etcd.io/etcd/server/v3
go build -o "$out/benchmark" go.etcd.io/etcd/v3/tools/benchmark
# The tag selects the tests that start processes.
go test -c -tags e2e -o "$out/common.test" go.etcd.io/etcd/tests/v3/common
go test -c -o "$out/e2e.test" go.etcd.io/etcd/tests/v3/e2e
ln -sfn "$(go list -m -f '{{.Dir}}' go.etcd.io/etcd/v3)" "$out/etcd"
ln -sfn "$(go list -m -f '{{.Dir}}' go.etcd.io/etcd/tests/v3)" "$out/tests"
(cd last_release && go build -o "$out/etcd-last-release" go.etcd.io/etcd/server/v3)
touch "$out/done-3.7.4-e2e"
