#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# debian_13.sh DIRECTORY build|test|package|mixed: does in a new Debian 13 what a new user does. The
# user is not root, and has no caches. `build` comes first, and puts the system into DIRECTORY.
set -euo pipefail
root=$1/root

as_user() { # SCRIPT
  local name settings=()
  # Some networks have a proxy, or their own CA.
  for name in {http,https,no}_proxy GOPROXY NODE_EXTRA_CA_CERTS PIP_CERT; do
    [ -z "${!name:-}" ] || settings+=("--setenv=$name=${!name}")
  done
  SYSTEMD_NSPAWN_TMPFS_TMP=0 SYSTEMD_NSPAWN_LOCK=0 systemd-nspawn --quiet --register=no \
    --keep-unit --as-pid2 --console=pipe --link-journal=no --resolv-conf=copy-host \
    "--directory=$root" "--machine=datum-$$" --hostname=localhost --user=user --chdir=/home/user \
    "${settings[@]}" bash --login -euo pipefail -c "$1"
}

install_system() {
  rm -rf --one-file-system "$root"
  mkdir -p "$root/usr/local/share"
  cp -rL /usr/local/share/ca-certificates "$root/usr/local/share"
  # debootstrap's mounts end with this namespace, also if it is interrupted.
  unshare --mount debootstrap --variant=minbase --include=ca-certificates,git,sudo trixie "$root"
  cp /etc/hosts "$root/etc"
  chroot "$root" useradd --create-home user
  echo "user ALL=NOPASSWD: ALL" >"$root/etc/sudoers.d/user"
}

offer_repository() {
  rm -rf "$root/srv/datum.git"
  git clone --quiet --bare "file://$PWD" "$root/srv/datum.git"
  chroot "$root" chown -R user /srv/datum.git
}

case "$2" in
  build)
    install_system
    offer_repository
    as_user 'git clone --depth=1 file:///srv/datum.git
      cd datum
      tests/release/quick_start.sh ./bazelw run //server'
    ;;
  test)
    offer_repository
    # A second attempt gets the mended tests. It keeps what is built, but no download.
    as_user 'sudo rm -rf go .m2 .npm .cache/pip
      find .cache/datum-* -maxdepth 0 ! -name datum-bazel ! -name datum-tools -exec rm -rf {} +
      [ ! -d .cache/datum-tools ] ||
        find .cache/datum-tools -mindepth 1 -maxdepth 1 ! -name tidy -exec rm -rf {} +
      cd datum
      git fetch --quiet --depth=1 origin HEAD
      git checkout --quiet FETCH_HEAD
      ./bazelw test --keep_going //...
      tools/dev test --all --keep_going'
    ;;
  package)
    # shellcheck disable=SC2016 # the inner shell expands it
    as_user 'cd datum
      tools/dev package --quick
      sudo apt-get install -y --reinstall ./dist/datum_*.deb
      datumctl version
      tests/release/quick_start.sh datum-server "--data-dir=$(mktemp -d)"
      unpacked=$(mktemp -d)
      tar -xzf dist/datum-*.tar.gz --strip-components=1 -C "$unpacked"
      tests/release/quick_start.sh "$unpacked/bin/datum-server" "--data-dir=$unpacked/data"'
    ;;
  mixed)
    libraries=$root/usr/lib/$(gcc -print-multiarch)
    tests/release/mixed.sh "$root"/usr/bin/{datum-server,datumctl} \
      "$libraries"/ld-linux-*.so.? --library-path "$libraries"
    ;;
  *) exit 2 ;;
esac
