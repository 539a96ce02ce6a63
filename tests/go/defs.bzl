# SPDX-License-Identifier: Apache-2.0
"""The macro for Go tests. Bazel has no rules for Go here, so go builds each test when it runs."""

load("//tests:tiers.bzl", "TIERS")

SERVER = {"DATUM_SERVER": "//server"}
SERVER_AND_DATUMCTL = dict(SERVER, DATUMCTL = "//client/ctl:datumctl")
SERVER_AND_CANARIES = dict(SERVER, DATUM_SERVER_WITH_CANARIES = "//server:server_with_canaries")

def go_sources():
    """For tests/go: `libraries` has all code but tests, and FOLDER_tests adds those of one folder."""
    native.filegroup(
        name = "libraries",
        srcs = native.glob(
            ["go.*", "**/*.go", "**/shim/*", "upgrade/surface/testdata/cases/*"],
            exclude = ["**/*_test.go"],
        ),
    )
    for folder in {file.rpartition("/")[0]: True for file in native.glob(["**/*_test.go"])}:
        native.filegroup(
            name = folder + "_tests",
            srcs = [":libraries"] + native.glob([folder + "/*_test.go", folder + "/testdata/**"]),
        )

def go_test(
        name,
        package,
        files = [],
        tier = "default",
        further = [],
        srcs = None,
        paths = SERVER_AND_DATUMCTL,
        data = [],
        setup = None,
        parallel = 4,
        timeout = "long",
        tags = []):
    """Runs the tests of a Go package.

    Args:
      name: the target. It ends with _test.
      package: the folder, from the root of the checkout.
      files: the test files, or the names of the tests, to run. By default all.
      tier: "default", "all" or "release" (//tests:tiers.bzl).
      further: files or tests that run in the tier "all" instead, in the target *_further_test.
      srcs: the files that go needs. Only for a package outside tests/go.
      paths: environment variables, and the targets whose absolute paths they get.
      data: other files that the tests read.
      setup: a script that fetches an outside program. It is sourced outside the default tier.
      parallel: how many tests that call t.Parallel run at the same time.
      timeout: as for any test. From a cold cache, each test may wait minutes for the compiler.
      tags: more tags.
    """
    if srcs == None:
        srcs = ["//tests/go:%s_tests" % package[len("tests/go/"):]]
    env = {variable: "$(location %s)" % target for variable, target in paths.items()}
    env["GO_TEST_PATHS"] = " ".join(paths.keys())
    env["GO_TEST_PARALLEL"] = str(parallel)
    targets = [(name, tier, files + ["--without=" + part for part in further])]
    if further:
        targets.append((name[:-len("test")] + "further_test", "all", further))
    for target, its_tier, parts in targets:
        its_env = dict(env, DATUM_TIER = its_tier)
        if setup and its_tier != "default":
            its_env["GO_TEST_SETUP"] = "$(location %s)" % setup
        native.sh_test(
            name = target,
            size = "large",
            timeout = timeout,
            srcs = ["//tests/go:go_test.sh"],
            # tests/lint/tiers.py finds these targets by their tag, and reads these arguments.
            args = [package] + parts,
            data = srcs + paths.values() + data + ([setup] if setup else []) +
                   ["//tests/lint:go_runner"],
            env = its_env,
            tags = tags + TIERS[its_tier] + ["go_test", "no-sandbox", "slow"],
        )
