#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# bazel_7.sh DIRECTORY: installs Bazel 7 there, and starts the server with it, without bazelw.
set -euo pipefail
version=$(sed -n 's/^USE_BAZEL_VERSION=//p' .bazeliskrc)
prefix=$1/$version
[ -x "$prefix/bin/bazel" ] ||
  micromamba create --quiet --yes --prefix "$prefix" --override-channels -c conda-forge \
    "bazel=$version"
rm -rf "$1/clone"
git clone --quiet --depth=1 "file://$PWD" "$1/clone"
cd "$1/clone"
# conda's script `bazel` would stay the parent of the server.
bazel=("$prefix/bin/bazel-real" "--output_user_root=$prefix/share/bazel" --max_idle_secs=20)
export JAVA_HOME=$prefix/lib/jvm
"${bazel[@]}" build --nobuild --experimental_repository_disable_download //...
tests/release/quick_start.sh "${bazel[@]}" run //server
[ -z "$(git status --porcelain)" ]
