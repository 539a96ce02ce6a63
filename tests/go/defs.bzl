# SPDX-License-Identifier: Apache-2.0
"""Macros for the Go tests. Bazel has no rules for Go here, so go builds each test when it runs."""

def go_package(name, imports = [], embed = []):
    """The files of a package of tests/go: NAME to import it, and NAME_tests to test it.

    Args:
      name: the folder.
      imports: the other packages of this module that the package or its tests import.
      embed: files that go:embed names.
    """
    native.filegroup(
        name = name,
        srcs = native.glob([name + "/*.go"], exclude = [name + "/*_test.go"]) + embed +
               [":" + other for other in imports] + ["go.mod", "go.sum"],
    )
    native.filegroup(
        name = name + "_tests",
        srcs = [":" + name] + native.glob([name + "/*_test.go"]),
    )

def go_test(
        name,
        package,
        files = [],
        srcs = None,
        paths = {},
        data = [],
        setup = None,
        parallel = 4,
        timeout = "long",
        tags = [],
        visibility = None):
    """Runs all tests of a Go package, or all tests of some of its files.

    Args:
      name: the target.
      package: the folder, from the root of the checkout.
      files: the test files of the package to run. By default all.
      srcs: the files that go needs. Only for a package that has no go_package.
      paths: environment variables, and the targets whose absolute paths they get.
      data: other files that the tests read.
      setup: a script that is sourced before the tests.
      parallel: how many tests that call t.Parallel run at the same time.
      timeout: as for any test. From a cold cache, each test may wait minutes for the compiler.
      tags: more tags.
      visibility: as for any rule.
    """
    if srcs == None:
        srcs = ["//tests/go:%s_tests" % package[len("tests/go/"):]]
    env = {variable: "$(location %s)" % target for variable, target in paths.items()}
    env["GO_TEST_PATHS"] = " ".join(paths.keys())
    env["GO_TEST_PARALLEL"] = str(parallel)
    if setup:
        env["GO_TEST_SETUP"] = "$(location %s)" % setup
    native.sh_test(
        name = name,
        size = "large",
        timeout = timeout,
        srcs = ["//tests/go:go_test.sh"],
        # //tests/lint:go_tests finds these targets by their tag, and reads these arguments.
        args = [package] + files,
        data = srcs + paths.values() + data + ([setup] if setup else []) +
               ["//tests/lint:go_runner"],
        env = env,
        tags = tags + ["go_test", "no-sandbox", "slow"],
        visibility = visibility,
    )

SERVER = {"DATUM_SERVER": "//server"}
SERVER_AND_DATUMCTL = dict(SERVER, DATUMCTL = "//client/ctl:datumctl")
SERVER_AND_CANARIES = dict(SERVER, DATUM_SERVER_WITH_CANARIES = "//server:server_with_canaries")
