# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# What the command lines of the cases call. Records call it too, so keep what each function prints.
# The exit code 127 stops a recording, and 2 leaves the line out of it.
set -o pipefail
cases=$WORK/testdata/cases built=${BUILT:-$WORK}
export ETCDCTL_DIAL_TIMEOUT=30s ETCDCTL_COMMAND_TIMEOUT=30s

datumctl() { HOME=$WORK XDG_CONFIG_HOME=$WORK XDG_CACHE_HOME=$WORK timeout 60 "$DATUMCTL" "$@"; }

# Runs datumctl with a terminal on its input, which answers a question with no.
on_terminal() {
  python3 -c '
import os, subprocess, sys
keyboard, terminal = os.openpty()
os.write(keyboard, b"n\n")
sys.exit(subprocess.call(sys.argv[1:], stdin=terminal, timeout=60))' "$DATUMCTL" "$@"
}

# first COUNT ARGUMENT...: the first lines of a command that does not end.
first() {
  exec 3< <(exec timeout 30 "$DATUMCTL" "${@:2}")
  head -n "$1" <&3
  kill $!
}

# For sizes, times, hashes and versions.
no_numbers() {
  sed -E -e "s|$WORK|WORK|; s/\b[0-9a-f]{4,}\b/1/g" -e 's/[0-9][0-9.]*( ?[kKMG]?i?B|[µmn]?s)?/1/g'
}

write() { mkdir -p "$(dirname "$1")" && printf %b "$2" >"$1"; }
show() { grep -R '' "$1/" | LC_ALL=C sort; }
revision() { datumctl get none -w fields | sed -n 's/^"Revision" : //p'; }
value() { datumctl put -- "/v/$1" "$(printf %b "$2")" >/dev/null; }

# Bazel's runfiles are links that nobody may write to.
copy() { mkdir -p "$(dirname "$2")" && cp -RL --no-preserve=mode "$SOURCE/$1" "$2"; }

decode_in_go() {
  if [ ! -d "$built/go" ]; then
    copy client/go "$built/go"
    cp "$cases/decode.go.txt" "$built/go/decode.go"
    go -C "$built/go" build -trimpath decode.go || return 127
  fi
  "$built/go/decode" "$ETCDCTL_ENDPOINTS" "$@" || return 127
}

decode_in_java() {
  local project=$built/client/java
  export JAVA_TOOL_OPTIONS="${JAVA_TOOL_OPTIONS:-} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
  if [ ! -d "$project" ]; then
    copy client/java "$project"
    copy proto "$built/proto"
    cp "$cases/Decode.java.txt" "$project/src/main/java/Decode.java"
    # Maven does not lock its repository, and another test may download the same files.
    mkdir -p ~/.m2
    flock ~/.m2/datum.lock mvn -B -q -f "$project" compile \
      org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies >&2 || return 127
  fi
  java -cp "$project/target/classes:$project/target/dependency/*" Decode "$ETCDCTL_ENDPOINTS" "$@" ||
    return 127
}

objects() {
  helm template "$@" >rendered || return $(($? == 1 ? 2 : 127))
  python3 "$cases/objects.py" <rendered || return $(($? == 2 ? 2 : 127))
}

# render VALUES [FLAG...]
render() {
  [ -d chart ] || copy packaging/chart chart
  write values.yaml "$1"
  objects kv chart --set=image.repository=datum -f values.yaml "${@:2}"
}

# render_below PARENT RELEASE [FLAG...]
render_below() {
  [ -d "$1/charts" ] || copy packaging/chart "$1/charts/datum"
  write "$1/Chart.yaml" "apiVersion: v2\nname: $1\nversion: 1.0.0"
  objects "$2" "./$1" --set=datum.image.repository=datum "${@:3}"
}
