#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# client_test.sh SERVER CLIENT: runs a client on one and on three members, without and with TLS. The
# client is a program, a script, or a directory with a Cargo project. A script names what it needs:
#   # packages: packages of PyPI, installed into a cache
#   # go: a Go program, which is then in PATH
#   # network: own: the members and the client run in a network namespace
#   # tls: more flags for servers with TLS
#   # users: three members with TLS turn on authentication. The client logs in with PASSWORD
#   # scenario: NAME [FLAG...]: one more run, with the argument NAME, on one member with
#     TLS, authentication and these flags
set -euo pipefail
server=$(readlink -f "$1")
client=$(readlink -f "$2")
work=$(mktemp -d "${TEST_TMPDIR:-/tmp}/client_test.XXXXXX")
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/go/run_go.sh
source tests/go/run_go.sh

needs() { sed -n "s/^# $1: //p" "$client"; } # not for programs

# Installs packages of PyPI once. Their directory is named after their versions.
python_packages() {
  local home
  home="$HOME/.cache/datum-python/$(needs packages | tr ' ' '_')"
  (
    mkdir -p "$HOME/.cache/datum-python"
    exec 9>"$home.lock"
    flock 9
    # shellcheck disable=SC2046
    [ -e "$home/complete" ] || {
      /usr/bin/env python3 -m pip install --quiet --upgrade --target "$home" $(needs packages) &&
        touch "$home/complete"
    }
  ) || { echo "this test needs PyPI's $(needs packages)" >&2; exit 1; }
  export PYTHONPATH=$home PYTHONDONTWRITEBYTECODE=1
}

tls_flags=
knows_users=
scenarios=()
in_network=()
case "$client" in
  *.py)
    python_packages
    command=(/usr/bin/env python3 "$client")
    knows_users=$(needs users)
    mapfile -t scenarios < <(needs scenario)
    ;;
  *.sh)
    for program in $(needs go); do
      GOBIN="$work/bin" go_in_turn install "$program"
    done
    export PATH="$work/bin:$PATH"
    command=(bash "$client")
    tls_flags=$(needs tls)
    [ -z "$(needs network)" ] || in_network=(tests/own_network.sh)
    ;;
  */Cargo.toml)
    command -v cargo >/dev/null ||
      { echo "this test needs cargo 1.100 in PATH" >&2; exit 1; }
    cp -RL "$(dirname "$2")" "$work/crate"
    chmod -R u+w "$work/crate"
    CARGO_TARGET_DIR="$HOME/.cache/datum-cargo" \
      cargo build --quiet --locked --manifest-path "$work/crate/Cargo.toml"
    command=("$HOME/.cache/datum-cargo/debug/compat-etcd-client")
    ;;
  *) command=("$client") ;;
esac

build_with_cluster
for members in 1 3; do
  for tls in false true; do
    echo "$(basename "$client"): $members members, TLS: $tls"
    flags=
    [ $tls = false ] || flags=$tls_flags
    users=false
    [ -z "$knows_users" ] || [ $members$tls != 3true ] || users=true
    "${in_network[@]}" "$work/with_cluster" -members=$members -tls=$tls -users=$users \
      -flags="$flags" -server "$server" -- \
      "${command[@]}"
  done
done
for scenario in "${scenarios[@]}"; do
  read -r name flags <<<"$scenario"
  echo "$(basename "$client"): $name"
  "$work/with_cluster" -members=1 -tls -users -flags="$flags" -server "$server" -- \
    "${command[@]}" "$name"
done
