#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Tests source this file to have `weed`, the S3 server of SeaweedFS, in PATH. On x86-64 it unpacks
# conda-forge's package once, which is one static program. Other machines need their own.
weed_package=seaweedfs-4.18-hfc2019e_0
weed_sha256=9267bfd6eaa3b3c0fd8278f28cca98b8f63c8593b1ab02b309aad26043445288
weed_home=${HOME:-$(getent passwd "$UID" | cut -d: -f6)}/.cache/datum-$weed_package
export PATH=$weed_home:$PATH
(
  set -euo pipefail
  mkdir -p "$weed_home"
  cd "$weed_home"
  exec 9>lock
  flock 9
  if [ ! -x weed ] && [ "$(uname -m)" = x86_64 ]; then
    # conda's own library knows where the channel is. Few machines have conda itself.
    python3 -m pip install --quiet --upgrade --target work py-rattler==0.30.2
    channel=$(PYTHONPATH=work python3 -c \
      'import rattler; print(rattler.Channel("conda-forge").base_url)')
    curl --fail --silent --show-error --location --retry 3 --output work/package \
      "${channel}linux-64/$weed_package.conda"
    sha256sum --check --quiet <<<"$weed_sha256  work/package"
    python3 -m zipfile --extract work/package work
    tar --extract --zstd --no-same-owner -C work --file "work/pkg-$weed_package.tar.zst" bin/weed
    mv work/bin/weed .
    rm -r work
  fi
  command -v weed || { echo "this test needs SeaweedFS 4.18 or later: put weed into PATH"; exit 1; }
) >&2
