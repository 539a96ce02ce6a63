# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The verbs of tools/dev that make and check a release. tools/dev sources this file.

# --- package --------------------------------------------------------------------------------

package_usage() {
  cat <<'END'
usage: tools/dev package [--output DIRECTORY] [--quick]
       tools/dev package --test [--tests PATTERN] [--output DIRECTORY]

  Builds the packages of docs/operations/install.md, and SHA256SUMS.
  --output DIRECTORY  where they go, from the root of the checkout (dist)
  --quick             compress less, and leave out the Maven repository
  --test              build with --quick, then install and run each package (tests/packaging).
                      Needs root. Keeps a Debian root in ~/.cache/datum-tools. The chart has
                      `tools/dev kubernetes`
  --tests PATTERN     only the tests whose names have this part
END
}

run_package() {
  local output=dist options=() test=no tests=''
  while [ $# -gt 0 ]; do
    case "$1" in
      --output) output=$(value_of "$@") || exit 2; shift ;;
      --quick) options=(--quick) ;;
      --test) test=yes options=(--quick) ;;
      --tests) tests=$(value_of "$@") || exit 2; shift ;;
      *) fail "package does not know '$1' (tools/dev package --help)" ;;
    esac
    shift
  done
  [ $test = yes ] || [ -z "$tests" ] || fail "--tests needs --test"
  [[ $output = /* ]] || output=$PWD/$output
  [ $test = no ] || [ "$(id -u)" = 0 ] || fail "package --test needs root"
  export PYTHONDONTWRITEBYTECODE=1
  DATUM_MORE_PACKAGES=packaging/debian_packages.txt \
    bazelw run //packaging:build -- "--output=$output" "${options[@]}"
  [ $test = yes ] || return 0
  DATUM_MORE_PACKAGES=tests/packaging/debian_packages.txt bazelw run //tests/packaging:run -- \
    "--packages=$output" "--cache=$TOOLS_DIRECTORY" "--tests=$tests"
}

# --- upgrade, record-release ----------------------------------------------------------------

# Members of older commits cannot run in one cluster with newer ones.
readonly FIRST_RELEASE=91bf75f730193723c552ded7c70f8b7f545925da

full_commit() {
  git rev-parse --verify --quiet "$1^{commit}" || fail "there is no commit '$1'"
}

is_released() { git merge-base --is-ancestor $FIRST_RELEASE "$1"; }

# build_release COMMIT DIRECTORY: puts source/, server and datumctl of the commit there, once.
build_release() {
  local commit=$1 directory=$2
  mkdir -p "$directory"
  (
    flock 9
    # datumctl is the last file to appear, so an interrupted build is repeated.
    [ ! -x "$directory/datumctl" ] || exit 0
    echo "tools/dev: building $commit in $directory" >&2
    rm -rf "$directory/source"
    mkdir "$directory/source"
    git archive "$commit" | tar -x -C "$directory/source"
    [ ! -f .bazelrc.user ] || cp .bazelrc.user "$directory/source"
    cd "$directory/source" || exit
    local package=client/ctl
    [ -d $package ] || package=client
    # Releases up to 0.4 need the system's g++.
    local path=$PATH
    [ -e tools/setup/toolchain ] || path=/usr/bin:$PATH
    # The commit's .bazelrc names the same disk cache. --batch leaves no Bazel server behind.
    PATH=$path ./bazelw --batch "--output_base=$directory/bazel" \
      build //server "//$package:datumctl" 9>&-
    install bazel-bin/server/server "$directory/server"
    install "bazel-bin/$package/datumctl" "$directory/datumctl.part"
    mv "$directory/datumctl.part" "$directory/datumctl"
    ./bazelw --batch "--output_base=$directory/bazel" clean --expunge 9>&-
  ) 9>"$directory/lock"
}

newest_format() { "$1" --version | grep -i format; }

upgrade_usage() {
  cat <<'END'
usage: tools/dev upgrade --from COMMIT [--tests PATTERN]

  Builds COMMIT and the working tree. Three members of COMMIT are upgraded one by one under load,
  rolled back, upgraded again, and raised to the newest format. Other tests start COMMIT in a
  raised cluster (tests/go/upgrade). The build of COMMIT is kept in ~/.cache/datum-tools/releases.
  If both builds have the same newest format, the tests of a raise are left out.
  The linearizability, lease and lock checks run on mixed clusters whose leaders are killed.
  --tests PATTERN  only the tests of tests/go/upgrade whose names match
END
}

run_upgrade() {
  local from='' tests='' commit built
  while [ $# -gt 0 ]; do
    case "$1" in
      --from) from=$(value_of "$@") || exit 2; shift ;;
      --tests) tests=$(value_of "$@") || exit 2; shift ;;
      *) fail "upgrade does not know '$1' (tools/dev upgrade --help)" ;;
    esac
    shift
  done
  [ -n "$from" ] || fail "upgrade wants --from COMMIT"
  commit=$(full_commit "$from") || exit 2
  is_released "$commit" || fail "$from is from before ${FIRST_RELEASE:0:7}. Such builds must be" \
    "replaced all at once (docs/operations/upgrade.md)"
  build_release "$commit" "$TOOLS_DIRECTORY/releases/$commit"
  bazelw build --ui_event_filters=-info //server //client:datumctl
  built=$(bazel_bin)
  if [ "$(newest_format "$TOOLS_DIRECTORY/releases/$commit/server")" = \
    "$(newest_format "$built/server/server")" ]; then export DATUM_ALLOW_SKIPS=1; fi
  export DATUM_OLD_RELEASE=$TOOLS_DIRECTORY/releases/$commit DATUM_SERVER=$built/server/server
  # go_test replaces its shell.
  [ -n "$tests" ] ||
    (DATUM_KILL_SECONDS=20 go_test lease checker_test.go concurrency_test.go lock_test.go)
  DATUMCTL=$built/client/ctl/datumctl go_test upgrade --timeout=30m --run="$tests"
}

record-release_usage() {
  cat <<'END'
usage: tools/dev record-release COMMIT

  Builds and runs COMMIT, and writes what tests/upgrade checks in all later builds.
  The files are in tests/go/upgrade:
  olddata/testdata/COMMIT/      data directories, a backup, and the server's answers
  surface/testdata/COMMIT.txt   flags, commands, methods, routes, metrics, proto fields
  surface/testdata/COMMIT/      what datumctl, the libraries and the chart do (from 0.2 on)
  A commit from before the first release gets no such list. Needs user namespaces, or root.
END
}

run_record-release() {
  [ $# = 1 ] || fail "record-release wants one commit (tools/dev record-release --help)"
  local commit directory
  commit=$(full_commit "$1") || exit 2
  directory=$TOOLS_DIRECTORY/releases/$commit
  build_release "$commit" "$directory"
  tools_of_tests
  # shellcheck source=tests/go/find_go.sh
  source tests/go/find_go.sh
  cd tests/go || exit
  go run ./cmd/record_release data "$directory" "upgrade/olddata/testdata/${commit:0:7}"
  if is_released "$commit"; then
    go run ./cmd/record_release surface "$directory" "upgrade/surface/testdata/${commit:0:7}.txt"
  fi
  if [ -d "$directory/source/packaging/chart" ]; then
    # shellcheck source=tests/kubernetes/find_helm.sh
    source ../kubernetes/find_helm.sh
    go run ./cmd/record_release behaviour "$directory" "upgrade/surface/testdata/${commit:0:7}"
  fi
}

# --- mixed ----------------------------------------------------------------------------------

mixed_usage() {
  cat <<'END'
usage: tools/dev mixed SERVER DATUMCTL

  These are builds of this commit for another system, or scripts that start them. SERVER shares a
  cluster with this system's build. Snapshots, data directories and backups go both ways.
END
}

run_mixed() {
  [[ $# = 2 && -x $1 && -x $2 ]] || fail "mixed wants the paths of a server and a datumctl"
  local built
  bazelw build --ui_event_filters=-info //server //client/ctl:datumctl
  built=$(bazel_bin)
  DATUM_OTHER_SERVER=$(readlink -f "$1") DATUM_OTHER_DATUMCTL=$(readlink -f "$2") \
    DATUM_SERVER=$built/server/server DATUMCTL=$built/client/ctl/datumctl \
    go_test upgrade/mixed --timeout=30m
}

# --- release-check --------------------------------------------------------------------------

release-check_usage() { python3 -B tests/release/check.py --help; }

run_release-check() {
  if [[ " $* " != *" --table "* ]]; then
    # Otherwise tests would be left out, and the mixed cluster would have only one RocksDB.
    grep -qx VERSION_CODENAME=bookworm /etc/os-release || fail "release-check needs Debian 12"
    PYTHONPATH=tests/lint python3 -B -c 'import run_go_tests; exit(not run_go_tests.is_root())' ||
      fail "release-check needs root, with the rights to mount disks and to make networks"
    tools/setup/install third_party/debian_*.txt tests/release/debian_packages.txt
  fi
  exec python3 -B tests/release/check.py "--work=$TOOLS_DIRECTORY/release-check" "$@"
}
