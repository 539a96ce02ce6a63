"""Targets for libFuzzer."""

load("//tools/build:cc.bzl", "cc_library")

def fuzz_target(name, srcs, deps):
    """Defines a program for libFuzzer, and one that only runs the inputs that it is given.

    Args:
      name: of the first program. It needs --config=fuzz. The other one is name + "_replay".
      srcs: with the function LLVMFuzzerTestOneInput.
      deps: of srcs.
    """
    cc_library(
        name = name + "_target",
        testonly = True,
        srcs = srcs,
        alwayslink = True,
        deps = deps + [":bounds"],
    )
    native.cc_binary(
        name = name,
        testonly = True,
        linkopts = ["-fsanitize=fuzzer"],
        tags = ["manual"],
        deps = [":" + name + "_target"],
    )
    native.cc_binary(
        name = name + "_replay",
        testonly = True,
        deps = [
            ":" + name + "_target",
            ":replay_main",
        ],
    )
