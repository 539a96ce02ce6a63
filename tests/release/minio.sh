#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# minio.sh DIRECTORY: installs MinIO there, and runs the manual's drill on a plain bucket and on one
# with Object Lock.
set -euo pipefail
version=2025.01.20.14.49.07
prefix=$(realpath -m "$1/$version")
if [ ! -f "$prefix/complete" ]; then
  command -v micromamba >/dev/null || { echo "this stage needs micromamba in PATH" >&2; exit 1; }
  micromamba create --quiet --yes --prefix "$prefix" --override-channels -c conda-forge \
    "minio-server=$version"
  touch "$prefix/complete"
fi
for lock in 0 1; do
  ./bazelw test //tests/go:drill_test --nocache_test_results --test_filter=TestTwoSites/drill \
    "--test_env=DATUM_MINIO=$prefix/bin/minio" "--test_env=DATUM_OBJECT_LOCK=$lock"
done
