# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The verb `disturb` of tools/dev, which sources this file.

disturb_usage() {
  cat <<'END'
usage: tools/dev disturb [--etcd PATH] [--server PATH] [--only PATTERN] [--rounds N] [--jobs N]
                         [--details]

  Takes the same clients through restarts, gaps in the network, a full disk, slow DNS and a
  firewall, on Datum and on etcd, and prints what they have seen (tests/go/disturb). Exits with 1 if
  Datum is worse in a cell, or if a run has failed. Needs root, Maven and 6 GB of disk.
  --etcd PATH     the etcd to compare with (default: builds 3.7.4)
  --server PATH   Datum's server (default: builds //server)
  --only PATTERN  only the rows that match this regular expression, such as '^3, follower: kill'
  --rounds N      run each cell N times, and compare the means (1)
  --jobs N        clusters that run at the same time (8)
  --details       also print the numbers and the error texts of each client

  With DATUM_KEEP_CLUSTERS=1, the logs of the members stay in /tmp/datum-disturb-*.
END
}

# package_with_jars PROJECT DIRECTORY [OPTION...]: copies a project's jar and those that it needs.
package_with_jars() {
  # Maven does not lock its repository, and a test may download the same files.
  mkdir -p ~/.m2
  MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" flock ~/.m2/datum.lock \
    mvn --quiet --batch-mode -f "$1" package "-DoutputDirectory=$PWD/$2" "${@:3}" \
    org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies >&2
  find "$1/target" -maxdepth 1 -name '*[0-9].jar' ! -name 'original-*' -exec cp {} "$2" ';'
}

# build_disturbed_java DIRECTORY: builds the Java clients there, unless their sources are the same.
build_disturbed_java() (
  local jars=$1 sums work
  sums=$(find client/java/{pom.xml,src} proto tests/compat/jetcd/{pom.xml,src} \
    tests/go/disturb/testdata -type f -exec sha256sum {} + | sort)
  [ "$sums" != "$(cat "$jars/sums" 2>/dev/null)" ] || return 0
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  cp -R --parents client/java/{pom.xml,src} proto tests/compat/jetcd/{pom.xml,src} "$work"
  cp tests/go/disturb/testdata/Library.java.txt "$work/Library.java"
  cd "$work" || return
  # The library has its own copy of gRPC. Its other copies would compete with those of jetcd.
  package_with_jars client/java jars/library -DincludeGroupIds=com.fasterxml,org.yaml
  package_with_jars tests/compat/jetcd jars/jetcd
  javac -cp 'jars/library/*:jars/jetcd/*' -d jars Library.java
  echo "$sums" >jars/sums
  rm -rf "$jars"
  mv jars "$jars"
)

run_disturb() {
  local built=$TOOLS_DIRECTORY/disturb
  [ "$(id -u)" = 0 ] || fail "disturb needs root"
  tools/setup/install <(printf '%s\n' iproute2 nftables 'maven mvn')
  # shellcheck source=tests/go/find_go.sh
  source tests/go/find_go.sh
  mkdir -p "$built"
  go -C tests/go build -o "$built/disturb" ./cmd/disturb
  # The module of the tests does not import the library, so its own module builds this program.
  cp tests/go/disturb/testdata/library.go.txt "$built/library.go"
  go -C client/go build -o "$built/library" "$built/library.go"
  build_disturbed_java "$built/jars"
  if [[ " $*" != *' --server'* ]]; then
    bazelw build --ui_event_filters=-info //server
    set -- --server "$(bazel_bin)/server/server" "$@"
  fi
  PATH=$PATH:/usr/sbin exec "$built/disturb" --programs "$built" "$@"
}
