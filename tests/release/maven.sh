#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# maven.sh DIRECTORY REPOSITORY SERVER: Maven and Gradle take the library and the starter from the
# repository that `tools/dev package` has written. The programs of both READMEs must then run.
set -euo pipefail
work=$(realpath -m "$1") repository=$(realpath "$2") server=$(realpath "$3") checkout=$PWD
gradle=$work/gradle-9.3.1
if [ ! -f "$gradle/complete" ]; then
  command -v micromamba >/dev/null || { echo "this stage needs micromamba in PATH" >&2; exit 1; }
  micromamba create --quiet --yes --prefix "$gradle" --override-channels -c conda-forge --no-deps \
    gradle=9.3.1
  touch "$gradle/complete"
fi
# A jar from an earlier run must not stand in for that of the repository.
rm -rf "$work"/{run,m2/dev/datum}
mkdir "$work/run"
cd "$work/run"
trap 'jobs -pr | xargs -r kill' EXIT

free_port() {
  python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'
}
# block PAGE LANGUAGE: the first block of code in that language.
block() {
  awk -v start='```'"$2" 'on && /^```/ { exit } on; $0 == start { on = 1 }' "$checkout/$1"
}
await() {
  for _ in $(seq 120); do "$@" && return; sleep 1; done
  echo "timed out: $*" >&2
  exit 1
}
greets() { [ "$(curl -s "http://127.0.0.1:$port/")" = "hello 5" ]; }

export ETCDCTL_ENDPOINTS
ETCDCTL_ENDPOINTS=127.0.0.1:$(free_port)
peer=http://127.0.0.1:$(free_port)
"$server" --name=a --data-dir=data --initial-cluster="a=$peer" --listen-peer-urls="$peer" \
  --initial-advertise-peer-urls="$peer" --listen-client-urls="http://$ETCDCTL_ENDPOINTS" \
  --advertise-client-urls="http://$ETCDCTL_ENDPOINTS" 2>server.log &
await etcdctl put /shop/application.yml 'shop: {greeting: hello, orders: 5}'
etcdctl put /shop/db.yaml 'host: a'
etcdctl put /shop/limits.json '{"orders": 1}'

for client in java spring; do
  page=client/$client/README.md
  mkdir -p $client/src/main/java
  block $page java >$client/src/main/java/Shop.java
  block $page properties >$client/application.properties
  block $page xml | sed "s|</project>|<repositories><repository><id>datum</id>\
<url>file://$repository</url></repository></repositories>&|" >$client/pom.xml
  cat >$client/build.gradle <<END
plugins { id "java" }
repositories { mavenCentral(); maven { url = "file://$repository" } }
tasks.register("jars", Copy) { from configurations.runtimeClasspath, jar; into "gradle" }
END
done
# Maven never fetches a released version again, so new jars need the server's new version.
version=$("$server" --version | sed -n 's/^Datum Version: //p')
echo "dependencies { implementation 'dev.datum:datum-config:$version' }" >>java/build.gradle
cat >>spring/build.gradle <<END
dependencies {
  implementation platform("org.springframework.boot:spring-boot-dependencies:4.2.1")
  implementation "org.springframework.boot:spring-boot-starter-web"
  implementation "org.springframework.boot:spring-boot-starter-validation"
  implementation "dev.datum:datum-spring-boot-starter:$version"
}
compileJava.options.compilerArgs << "-parameters"
END

for client in java spring; do
  cd "$work/run/$client"
  for kind in "" sources javadoc; do
    mvn -q -B "-Dmaven.repo.local=$work/m2" -DoutputDirectory="maven$kind" \
      ${kind:+-Dclassifier=$kind -DincludeGroupIds=dev.datum} \
      org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
  done
  ls mavensources/datum-*-sources.jar mavenjavadoc/datum-*-javadoc.jar
  javac -parameters -cp 'maven/*' -d maven src/main/java/Shop.java
  "$gradle/bin/gradle" --quiet --no-daemon --gradle-user-home "$work/gradle-home" jars
  for tool in maven gradle; do
    if [ $client = java ]; then
      java -cp "$tool/*:$tool" Shop >$tool.log 2>&1 &
      await grep -q 'host a orders 1' $tool.log
    else
      port=$(free_port)
      java -cp "$tool/*:$tool" shop.Shop --server.address=127.0.0.1 --server.port="$port" \
        >$tool.log 2>&1 &
      await greets
    fi
    kill $!
    wait $! || true
    echo "the program of client/$client runs with the jars from $tool"
  done
done
