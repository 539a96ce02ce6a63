#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Tests source this file in the root of the runfiles. It finds Go, and sets it up so that all tests
# share what it has compiled. The functions need $work, a directory of the test's own.

# shellcheck source=tests/go/find_go.sh
source tests/go/find_go.sh

# go_in_turn ARGUMENT...: runs go while no other test does. Otherwise tests that start together
# would each compile the same packages.
go_in_turn() {
  mkdir -p "$GOCACHE"
  # The compiler is faster if it collects its garbage less often.
  GOGC=400 flock --close "$GOCACHE/datum.lock" nice -n 10 go "$@"
}

# copy_module DIRECTORY: copies a module to $go_module. Runfiles are links, and Go does not follow
# links out of a module.
copy_module() {
  go_module="$work/go_module"
  cp -RL "$1" "$go_module"
  chmod -R u+w "$go_module"
}

# Builds $work/with_cluster.
build_with_cluster() {
  copy_module tests/go
  go_in_turn -C "$go_module" build -o "$work/with_cluster" ./cmd/with_cluster
}
