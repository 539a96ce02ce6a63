# SPDX-License-Identifier: Apache-2.0
"""The stages of `tools/dev release-check`, in the order in which they run."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Stage:
    name: str
    what: str
    # For bash, in the root of the checkout. $WORK is a directory that outlasts the run.
    script: str
    # Its result also depends on the pages of the manual.
    reads_manual: bool = False
    # The stage whose files it uses.
    needs: str = ""
    minutes_max: int = 120


DEBIAN_13 = 'tests/release/debian_13.sh "$WORK/debian-13"'

STAGES = [
    Stage("tests", "all tests, three times in a row, without cached results",
          "for _ in 1 2 3; do ./bazelw test --nocache_test_results //...; done",
          reads_manual=True, minutes_max=240),
    Stage("clang", "everything builds with clang, and the quick tests pass",
          "tools/dev test --clang --quick; ./bazelw build --config=clang //..."),
    Stage("asan", "the soak under ASan and UBSan", "tools/dev soak --asan --minutes 5"),
    Stage("tsan", "the soak under TSan", "tools/dev soak --tsan --minutes 5"),
    Stage("fuzz", "each fuzzer for five CPU minutes", "tools/dev fuzz --minutes 5"),
    Stage("soak", "the soak for 20 minutes", "tools/dev soak"),
    Stage("upgrade", "a rolling upgrade from each release, and back",
          'for release in tests/go/surface/testdata/*.txt; do\n'
          'tools/dev upgrade --from "$(basename "$release" .txt)"; done'),
    Stage("packages", "the packages, installed as the manual says", "tools/dev package --test",
          reads_manual=True),
    Stage("clients", "the clients of other projects, also Nacos's for Java", "tools/dev compat",
          reads_manual=True),
    Stage("etcd-common", "etcd's suite tests/common, and its table",
          "tools/dev compat common --check-table", reads_manual=True),
    Stage("etcd-e2e", "etcd's suite tests/e2e, and its table",
          "tools/dev compat e2e --check-table", reads_manual=True),
    Stage("bazel-7", "Bazel 7 builds and runs the server",
          'tests/release/bazel_7.sh "$WORK/bazel-7"'),
    Stage("arm64", "an arm64 server under qemu in a mixed cluster",
          'tests/release/arm64.sh "$WORK/arm64"'),
    Stage("fresh-run", "a new Debian 13: the README's first command", f"{DEBIAN_13} build",
          reads_manual=True),
    Stage("fresh-test", "there, the second command without root", f"{DEBIAN_13} test",
          reads_manual=True, needs="fresh-run"),
    Stage("fresh-deb", "there, the .deb and the tar file install and serve", f"{DEBIAN_13} package",
          needs="fresh-run"),
    Stage("mixed", "that server in a cluster with this system's", f"{DEBIAN_13} mixed",
          needs="fresh-deb"),
]
