#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Runs three members on loopback until ctrl-C. Their data is in local.datum/ of the current
# directory. With n1, n2 or n3 as the first argument, it runs only that member. Additional flags go
# to every member.
set -euo pipefail

server=$(readlink -f "$(dirname "$0")/server")
cd "${BUILD_WORKING_DIRECTORY:-.}"
unset BUILD_WORKING_DIRECTORY
mkdir -p local.datum
cluster=n1=http://127.0.0.1:2380,n2=http://127.0.0.1:22380,n3=http://127.0.0.1:32380
numbers=(1 2 3)
if [[ ${1:-} == n[123] ]]; then
  numbers=("${1#n}")
  shift
fi
declare -A members=()

end_members() {
  trap '' INT TERM
  [ ${#members[@]} = 0 ] || kill -TERM "${!members[@]}" 2>/dev/null || true
  wait
}
trap end_members EXIT
trap 'exit 0' INT TERM

for number in "${numbers[@]}"; do
  ports=$([ "$number" = 1 ] && echo 2 || echo "${number}2")
  # Each member has its own process group, so that ctrl-C reaches it only once, through this script.
  setsid "$server" --name="n$number" --data-dir="local.datum/n$number" \
    --listen-client-urls="http://127.0.0.1:${ports}379" \
    --listen-peer-urls="http://127.0.0.1:${ports}380" \
    --initial-advertise-peer-urls="http://127.0.0.1:${ports}380" \
    --initial-cluster="$cluster" --initial-cluster-token=local-cluster "$@" &
  members[$!]=n$number
done
echo "endpoints: 127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379; ctrl-C ends ${members[*]}" >&2

# `wait -n` alone would miss a member that ends together with another one.
while [ ${#members[@]} != 0 ]; do
  sleep 0.2
  for process in "${!members[@]}"; do
    kill -0 "$process" 2>/dev/null && continue
    code=0
    wait "$process" || code=$?
    name=${members[$process]}
    unset "members[$process]"
    # A member that fails by itself, such as on a port in use, must not go unnoticed.
    [ $code = 0 ] || [ $code -gt 128 ] || exit $code
    echo "$name has ended. To bring it back${1:+, add your flags to}:" \
      "./bazelw run //server:local_cluster -- $name" >&2
  done
done
exit $code
