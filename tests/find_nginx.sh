#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Tests source this file to have nginx in PATH. It unpacks the system's package and does not install
# it, because that would start a server on port 80.
nginx_home=${HOME:-$(getent passwd "$UID" | cut -d: -f6)}/.cache/datum-nginx
export PATH=$PATH:/usr/sbin:$nginx_home
(
  mkdir -p "$nginx_home/work/partial"
  cd "$nginx_home/work" || exit
  exec 9>../lock
  flock 9
  if ! nginx -v; then
    # The system's own lists may be old, and only root can update them.
    apt=(apt-get -qq -o "Dir::State::lists=$PWD" -o "Dir::Cache=$PWD")
    "${apt[@]}" update || echo "going on with the sources that have answered"
    rm -f nginx_*.deb
    "${apt[@]}" download nginx
    dpkg-deb --extract nginx_*.deb .
    mv usr/sbin/nginx ..
  fi
) >&2
