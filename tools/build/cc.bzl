# SPDX-License-Identifier: Apache-2.0
"""The rules for our C++: Bazel's own, with a precompiled header."""

# Most tests run for milliseconds, so optimizing them costs more time than it saves.
UNOPTIMIZED = ["-O0", "-U_FORTIFY_SOURCE"]

_HEADER_FLAGS = [
    # Otherwise Bazel would not learn that a file depends on the precompiled headers.
    "-fpch-deps",
    # std::string turns these warnings off for itself, but g++ 12 does not precompile that pragma.
    "-Wno-array-bounds",
    "-Wno-stringop-overflow",
    "-Wno-stringop-overread",
]

def _with_header(rule, header = None, deps = [], copts = [], **kwargs):
    header = header or ("etcd" if "//proto:etcd" in deps else "common")
    rule(
        copts = copts + select({
            "//tools/build:plain_headers": [],
            "//conditions:default": ["-include", "tools/build/%s.h" % header] + _HEADER_FLAGS,
        }),
        deps = deps + select({
            "//tools/build:plain_headers": [],
            "//conditions:default": ["//tools/build:" + header],
        }),
        **kwargs
    )

def cc_library(**kwargs):
    _with_header(native.cc_library, **kwargs)

def cc_binary(**kwargs):
    _with_header(native.cc_binary, **kwargs)

def cc_test(**kwargs):
    _with_header(native.cc_test, **kwargs)

def unit_test(**kwargs):
    """Tests that compute little, and so are not optimized. Use cc_test for the others."""
    _with_header(native.cc_test, "test", copts = UNOPTIMIZED, **kwargs)

def planted_library(name, srcs, deps):
    """Compiles `srcs` again, so that their bugs can be planted (docs/adr/0004).

    The linker takes these objects in place of those of the product.

    Args:
      name: of the library.
      srcs: the files that call base::Planted.
      deps: the libraries that have these files, and their dependencies.
    """
    cc_library(
        name = name,
        testonly = True,
        srcs = srcs,
        defines = ["DATUM_CANARIES"],
        visibility = ["//server:__pkg__", "//tests:__subpackages__"],
        deps = deps,
        alwayslink = True,
    )
