#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# keycloak.sh DIRECTORY: unpacks Keycloak there, and runs the tests of single sign-on against it.
set -euo pipefail
version=26.7.3
home=$(realpath -m "$1")
if [ ! -f "$home/keycloak-$version/complete" ]; then
  mvn --quiet --batch-mode org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy \
    "-Dartifact=org.keycloak:keycloak-quarkus-dist:$version:tar.gz" "-DoutputDirectory=$home"
  tar -xzf "$home/keycloak-quarkus-dist-$version.tar.gz" -C "$home"
  touch "$home/keycloak-$version/complete"
fi
./bazelw test //tests/console:keycloak_test --nocache_test_results \
  "--test_env=DATUM_KEYCLOAK=$home/keycloak-$version"
