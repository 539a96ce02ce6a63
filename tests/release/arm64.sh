#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# arm64.sh DIRECTORY: builds the server for arm64 there, and runs it under qemu in a mixed cluster.
set -euo pipefail
libraries=$1/libraries triple=aarch64-linux-gnu

if [ ! -d "$libraries" ]; then
  rm -rf "$libraries.part"
  mkdir -p "$1"
  packages=$(grep -oE '^\S+-dev' third_party/debian_packages.txt | paste -sd,)
  mmdebstrap --variant=extract --architectures=arm64 "--include=libc6-dev,libstdc++6,$packages" \
    "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" "$libraries.part"
  # An absolute link would lead to the library of this machine.
  find "$libraries.part/usr/lib" -lname '/*' -print0 | while read -rd '' link; do
    ln -sfnr "$libraries.part$(readlink "$link")" "$link"
  done
  mv "$libraries.part" "$libraries"
fi

# The cross compiler can be one release behind the native one. It does not know Debian's folders.
compiler=$1/compiler
if [ ! -e "$compiler/complete" ]; then
  tools/setup/from_conda.py --only='gcc|gxx|stdcxx|binutils|ld_impl' "$compiler" \
    'gxx_impl_linux-aarch64>=15'
  touch "$compiler/complete"
fi
runtime=$(dirname "$compiler"/lib/gcc/*/*/libstdc++.so.6)

# The build runs none of its own programs. So Bazel may take this for the machine's compiler.
cat >"$1/gcc" <<END
#!/bin/sh
exec "$compiler/bin/aarch64-conda-linux-gnu-gcc" "--sysroot=$libraries" \\
  -idirafter "$libraries/usr/include/$triple" "-B$libraries/usr/lib/$triple" \\
  "-L$libraries/lib/$triple" "-Wl,-rpath,$runtime" \\
  "-Wl,-rpath-link,$runtime:$libraries/usr/lib/$triple:$libraries/lib/$triple" "\$@"
END
chmod +x "$1/gcc"
./bazelw --batch "--output_base=$1/bazel" build "--symlink_prefix=$1/bazel-" \
  --experimental_no_product_name_out_symlink "--repo_env=CC=$1/gcc" //server //client/ctl:datumctl
tests/release/mixed.sh "$1"/bazel-bin/{server/server,client/ctl/datumctl} \
  qemu-aarch64-static -L "$libraries"
