#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Tests source this file. It sets $promtool and $jsonnet. Programs that are not installed are taken
# from Debian's packages into a cache: the package of promtool would also start a server.

prometheus_tools="$HOME/.cache/datum-promtool"

# take PROGRAM PACKAGE...: unpacks the packages into the cache.
take() {
  local program=$1
  shift
  local packages
  packages=$(mktemp -d)
  mkdir -p "$prometheus_tools"
  (
    flock 9 # another test may have unpacked half of the program
    [ ! -x "$prometheus_tools/usr/bin/$program" ] || exit 0
    cd "$packages" || exit 1
    apt-get download -q "$@" >&2 || { apt-get update -qq && apt-get download -q "$@" >&2; }
    for package in *.deb; do dpkg-deb --extract "$package" "$prometheus_tools"; done
  ) 9>"$prometheus_tools/lock" ||
    { echo "this test needs $program, and it could not be downloaded" >&2; exit 1; }
  rm -rf "$packages"
}

promtool=$(command -v promtool || true)
if [ -z "$promtool" ]; then
  # Debian 13 has a package for promtool alone.
  if [ -n "$(apt-cache show promtool 2>/dev/null)" ]; then
    take promtool promtool
  else
    take promtool prometheus
  fi
  promtool="$prometheus_tools/usr/bin/promtool"
fi

# run_jsonnet ARGUMENT...
run_jsonnet() {
  if command -v jsonnet >/dev/null; then
    jsonnet "$@"
  else
    take jsonnet jsonnet libjsonnet0
    LD_LIBRARY_PATH=$(echo "$prometheus_tools"/usr/lib/*-linux-gnu) \
      "$prometheus_tools/usr/bin/jsonnet" "$@"
  fi
}
