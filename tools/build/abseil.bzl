# SPDX-License-Identifier: Apache-2.0
"""A repository that knows which libraries the system's Abseil has. Later versions split some."""

def _abseil_libraries(repository):
    compiler = repository.os.environ.get("CC", "gcc")
    found = []
    for name in repository.attr.candidates:
        path = repository.execute([compiler, "-print-file-name=lib%s.so" % name]).stdout
        if path.startswith("/"):
            found.append("-l" + name)
    repository.file("BUILD")
    repository.file("found.bzl", "NEWER_ABSEIL = %r\n" % found)

abseil_libraries = repository_rule(
    implementation = _abseil_libraries,
    attrs = {"candidates": attr.string_list()},
    environ = ["ABI_VERSION", "CC"],
    local = True,
)
