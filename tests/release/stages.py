# SPDX-License-Identifier: Apache-2.0
"""The stages of `tools/dev release-check`, in the order in which they run."""

from dataclasses import dataclass

# What several stages use of the folder tests.
SHARED = ("tests/go/find_go.sh", "tests/lint/run_go_tests.py", "tests/own_network.sh",
          "tests/release/mixed.sh", "tests/release/quick_start.sh")
EVERYTHING = ("",)


@dataclass(frozen=True)
class Stage:
    name: str
    what: str
    # For bash, in the root of the checkout. $WORK is a directory that outlasts the run.
    script: str
    # Beginnings of the paths of tests and of the manual's pages on which its result depends.
    reads: tuple[str, ...] = ()
    # It also depends on the libraries and programs in tests/go.
    uses_go: bool = False
    # The stage whose files it uses.
    needs: str = ""
    minutes_max: int = 120

    def depends_on(self, path: str) -> bool:
        if path.startswith(self.reads + SHARED):
            return True
        if path.startswith("tests/go/"):
            return self.uses_go and not path.endswith("_test.go")
        return not path.startswith(("tests/", "docs/")) and not path.endswith(".md")


DEBIAN_13 = 'tests/release/debian_13.sh "$WORK/debian-13"'

STAGES = [
    *(Stage(f"tests-{run}", "the tests of CI, without cached results",
            "tools/dev test --all --nocache_test_results", EVERYTHING) for run in (1, 2, 3)),
    Stage("long", "all tests with more seeds, rounds and variants, and clang-tidy on all new files",
          "DATUM_TIDY_ALL=1 tools/dev test --all --long", EVERYTHING, minutes_max=180),
    Stage("clang", "everything builds with clang, and the quick tests pass",
          "tools/dev test --clang --quick; ./bazelw build --config=clang //...", EVERYTHING),
    Stage("asan", "the soak under ASan and UBSan", "tools/dev soak --asan --minutes 5",
          uses_go=True),
    Stage("tsan", "the soak under TSan", "tools/dev soak --tsan --minutes 5", uses_go=True),
    Stage("fuzz", "each fuzzer for a CPU minute, and those of the newest parsers for five",
          "tools/dev fuzz; tools/dev fuzz --minutes 4 "
          "etcd_log moment nacos nacos_request oidc value",
          ("tests/fuzz/", "tests/unit/")),
    Stage("starts", "100,000 sequences of a generated operator",
          "tools/dev sim --starts --seeds 100000", ("tests/simulation/starts/",)),
    Stage("slow", "10,000 seeds of slow disks and links",
          "tools/dev sim --slow --seeds 10000", ("tests/simulation/",)),
    Stage("soak", "the soak for 20 minutes", "tools/dev soak", uses_go=True),
    Stage("upgrade", "a rolling upgrade from each release, and back",
          'for release in tests/go/upgrade/surface/testdata/*.txt; do\n'
          'tools/dev upgrade --from "$(basename "$release" .txt)"; done',
          ("tests/go/upgrade/", "tests/go/lease/"), uses_go=True),
    Stage("minio", "the manual's drill on MinIO, also with Object Lock",
          'tests/release/minio.sh "$WORK/minio"',
          ("tests/release/minio.sh", "tests/go/archive/drill/", "docs/operations/standby.md"),
          uses_go=True),
    Stage("keycloak", "single sign-on at a real Keycloak",
          'tests/release/keycloak.sh "$WORK/keycloak"',
          ("tests/release/keycloak.sh", "tests/console/")),
    Stage("packages", "the packages, installed as the manual says", "tools/dev package --test",
          ("tests/packaging/", "tests/go/deployments/", "docs/operations/", "CHANGELOG.md")),
    Stage("maven", "Maven and Gradle use the packaged Maven repository",
          'tools/dev package --output "$WORK/maven/dist"\n'
          'tests/release/maven.sh "$WORK/maven" "$WORK/maven/dist/maven" bazel-bin/server/server',
          ("tests/release/maven.sh", "client/java/README.md", "client/spring/README.md")),
    Stage("kubernetes", "the chart's jobs under load, with Kubernetes's control plane",
          "tools/dev kubernetes", ("tests/kubernetes/", "tests/find_seaweedfs.sh",
                                   "docs/operations/kubernetes.md", "docs/operations/alerts.yaml",
                                   "docs/operations/chart.md", "docs/operations/upgrade.md",
                                   "docs/operations/single-sign-on.md")),
    Stage("clients", "the clients of other projects, and Nacos's through outages and restores",
          "tools/dev compat", EVERYTHING),
    Stage("etcd-common", "etcd's suite tests/common, and its table",
          "tools/dev compat common --check-table", ("tests/etcd_suite/",)),
    Stage("etcd-e2e", "etcd's suite tests/e2e, and its table",
          "tools/dev compat e2e --check-table", ("tests/etcd_suite/",)),
    Stage("bazel-7", "Bazel 7 builds and runs the server",
          'tests/release/bazel_7.sh "$WORK/bazel-7"', ("tests/",)),
    Stage("arm64", "an arm64 server under qemu in a mixed cluster",
          'tests/release/arm64.sh "$WORK/arm64"',
          ("tests/release/arm64.sh", "tests/go/upgrade/mixed/"), uses_go=True),
    Stage("fresh-run", "a new Debian 13: the README's first command", f"{DEBIAN_13} build",
          ("tests/release/debian_13.sh",)),
    Stage("fresh-test", "there, the second command and all other tests without root",
          f"{DEBIAN_13} test", EVERYTHING, needs="fresh-run"),
    Stage("fresh-deb", "there, the .deb and the tar file install and serve", f"{DEBIAN_13} package",
          needs="fresh-run"),
    Stage("mixed", "that server in a cluster with this system's", f"{DEBIAN_13} mixed",
          ("tests/go/upgrade/mixed/",), uses_go=True, needs="fresh-deb"),
]
