#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# maven_test.sh SERVER PROJECT CLASS [RIGHTS_CLASS...]:
# builds the Maven project and runs its main class on three members.
# The main class also runs on one member with TLS, and CLASS runs
# while members are killed and restarted: once as a user with a password, and once with TLS.
# Each RIGHTS_CLASS runs with tokens that last 5 seconds.
set -euo pipefail
server=$(readlink -f "$1")
project=$2
work=$(mktemp -d "${TEST_TMPDIR:-/tmp}/maven_test.XXXXXX")
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/go/run_go.sh
source tests/go/run_go.sh
for tool in mvn javac; do
  if ! command -v "$tool" >/dev/null; then
    echo "this test needs $tool in PATH; ./bazelw installs it" >&2
    exit 1
  fi
done

mkdir -p "$work/root/$project"
cp -RL "$project/." "$work/root/$project"
chmod -R u+w "$work/root"
build_with_cluster

cd "$work/root/$project"
rm -rf target
# These JVMs live for seconds, so the optimizing compiler would only cost CPU time.
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS:-}"
# Maven does not lock its repository, and another test may download the same files.
mkdir -p "$HOME/.m2"
exec 9>"$HOME/.m2/datum.lock"
flock 9
mvn --quiet --batch-mode package
main_class() { # FLAG...
  # shellcheck disable=SC2016
  "$work/with_cluster" "$@" -server "$server" -- \
    bash -c 'mvn --quiet --batch-mode exec:java "-Dexec.args=--endpoints=$ENDPOINTS"'
}

main_class -members 3
flock --unlock 9
main_class -members 1 -tls
if [ "${DATUM_LONG:-}" = 1 ]; then
  main_class -members 1
  main_class -members 3 -tls
fi

for class in "${@:4}"; do
  "$work/with_cluster" -members 1 -users -flags=--auth-token-ttl=5 -server "$server" -- \
    mvn --quiet --batch-mode exec:java "-Dmain.class=$class"
done

# These runs mostly wait, so they run at the same time.
runs=()
for users in -users -tls; do
  "$work/with_cluster" -members 3 "$users" -server "$server" -kill 4s -- \
    mvn --quiet --batch-mode exec:java "-Dmain.class=$3" &
  runs+=($!)
done
status=0
for run in "${runs[@]}"; do wait "$run" || status=1; done
exit $status
