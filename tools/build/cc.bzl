# SPDX-License-Identifier: Apache-2.0
"""The rules for our C++: Bazel's own, with joined sources and a precompiled header."""

load(":units.bzl", "units")

# Most tests run for milliseconds, so optimizing them costs more time than it saves.
UNOPTIMIZED = ["-O0", "-U_FORTIFY_SOURCE"]

_WARNINGS = [
    "-Wall",
    "-Wextra",
    "-Werror",
    "-Wno-unused-parameter",
    "-Wno-missing-field-initializers",
]

_GCC_FLAGS = [
    # g++ would spend a sixth of its time on collecting garbage. The number is in KiB.
    "--param=ggc-min-heapsize=800000",
    # After a #line, g++ takes a source for a header.
    "-Wno-subobject-linkage",
    # Otherwise Bazel would not learn that a file depends on the precompiled headers.
    "-fpch-deps",
    # Debian 12's dtl has an error in a function that nobody calls.
    "-Wno-template-body",
]

def _by_compiler(gcc, clang):
    return select({"//tools/build:clang": clang, "//conditions:default": gcc})

def _with_header(rule, header = None, name = None, srcs = [], deps = [], copts = [], **kwargs):
    header = header or ("etcd" if "//proto:etcd" in deps else "common")
    sources = [source for source in srcs if source.endswith(".cc")]
    if sources:
        units(
            name = name + "_unit",
            srcs = sources,
            header = _by_compiler(gcc = "tools/build/%s.h" % header, clang = ""),
            tags = ["manual"],
        )
        srcs = [source for source in srcs if source not in sources] + [name + "_unit"]
    rule(
        name = name,
        srcs = srcs,
        copts = _WARNINGS + copts + _by_compiler(gcc = _GCC_FLAGS, clang = []),
        deps = deps + _by_compiler(gcc = ["//tools/build:" + header], clang = []),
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
