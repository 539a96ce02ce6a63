#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# prepare.sh CLIENT DIRECTORY [VERSION]: fetches one of Nacos's clients, builds the program around
# it in DIRECTORY, and prints the command that runs it, one word on each line. The tests in
# tests/go/nacos/clients talk to the program.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
client=$1
cd "$2"
cp -RL "$here/$client/." .
chmod -R u+w .

case $client in
  node)
    npm install --silent --no-audit --no-fund --ignore-scripts >&2
    printf '%s\n' node "$PWD/client.js"
    ;;
  go)
    # The lock of go_in_turn (tests/go/run_go.sh).
    GOGC=400 flock --close "$(go env GOCACHE)/datum.lock" go build -o client . >&2
    echo "$PWD/client"
    ;;
  python)
    python3 -m pip install --quiet --no-compile --no-warn-conflicts --target packages \
      "nacos-sdk-python==$3" >&2
    printf '%s\n' env "PYTHONPATH=$PWD/packages" python3 "$PWD/client.py"
    ;;
  java | spring | cloud | dubbo)
    # These JVMs live for seconds, so the optimizing compiler would only cost CPU time.
    options=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC)
    # Maven does not lock its repository, and another test may download the same files.
    mkdir -p "$HOME/.m2"
    MAVEN_OPTS="${options[*]} ${MAVEN_OPTS:-}" flock "$HOME/.m2/datum.lock" \
      mvn --quiet --batch-mode "-Dnacos.version=${3:-}" -DoutputDirectory=jars \
      org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies >&2
    main=${client^}Client
    package=dev/datum/compat
    case $client in
      spring) cp "$here/java/$package/JavaClient.java" $package ;;
      cloud | dubbo) cp "$here/java/$package/Calls.java" $package ;;
    esac
    # The applications that move from Nacos have frameworks that cannot read newer classes.
    javac --release 17 -proc:none -cp 'jars/*' -d classes $package/*.java >&2
    # The client keeps its logs and snapshots in the user's home.
    printf '%s\n' java "${options[@]}" -Duser.home=. -cp "$PWD/classes:$PWD/jars/*" \
      "dev.datum.compat.$main"
    ;;
esac
