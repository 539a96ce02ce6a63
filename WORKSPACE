workspace(name = "datum")

# Bazel needs these repositories, and would download them. Small replacements are used instead.
local_repository(
    name = "bazel_skylib",
    path = "third_party/bazel_skylib",
)

local_repository(
    name = "rules_cc",
    path = "third_party/rules_cc",
)

local_repository(
    name = "rules_java",
    path = "third_party/rules_java",
)

local_repository(
    name = "rules_python",
    path = "third_party/rules_python",
)

local_repository(
    name = "remote_coverage_tools",
    path = "third_party/remote_coverage_tools",
)

load("//tools/build:abseil.bzl", "abseil_libraries")
load("//tools/build:npm.bzl", "npm_modules")

abseil_libraries(
    name = "abseil",
    candidates = [
        "absl_kernel_timeout_internal",
        "absl_string_view",
    ],
)

npm_modules(
    name = "console_modules",
    lock = "//server/features/console/web:package-lock.json",
    package = "//server/features/console/web:package.json",
)

npm_modules(
    name = "console_test_modules",
    dev = True,
    lock = "//server/features/console/web:package-lock.json",
    package = "//server/features/console/web:package.json",
)
