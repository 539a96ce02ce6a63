#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# own_network.sh COMMAND...: runs a command in a new network namespace that has only loopback.
# Chromium needs that: it aborts its requests whenever any address of its machine changes, and the
# fault tests add and remove addresses.
set -euo pipefail
namespaces=(--net)
[ "$EUID" = 0 ] || namespaces+=(--map-root-user)
# Containers and Ubuntu deny this. The fault tests then cannot change addresses either.
if [ -n "${TEST_TARGET:-}" ] &&
  ! PATH=$PATH:/sbin unshare "${namespaces[@]}" ip link set lo up; then
  exec "$@"
fi
# shellcheck disable=SC2016 # the inner shell expands them
exec unshare "${namespaces[@]}" sh -c 'PATH=$PATH:/sbin ip link set lo up && exec "$@"' sh "$@"
