# SPDX-License-Identifier: Apache-2.0
"""A precompiled header for g++. Parsing library headers takes about half of a compilation."""

def _precompiled_header(ctx):
    header = ctx.actions.declare_file(ctx.label.name + ".h")
    ctx.actions.write(header, "".join(['#include "%s"\n' % path for path in ctx.attr.includes]))

    # g++ uses this file in place of the header if it was compiled with the same flags.
    compiled = ctx.actions.declare_file(header.basename + ".gch")
    included = cc_common.merge_cc_infos(cc_infos = [dep[CcInfo] for dep in ctx.attr.deps])
    toolchain = ctx.attr._cc_toolchain[cc_common.CcToolchainInfo]
    features = cc_common.configure_features(ctx = ctx, cc_toolchain = toolchain)
    cpp = ctx.fragments.cpp
    variables = cc_common.create_compile_variables(
        feature_configuration = features,
        cc_toolchain = toolchain,
        source_file = header.path,
        output_file = compiled.path,
        # With -MD, the file records its headers for -fpch-deps.
        user_compile_flags = cpp.copts + cpp.cxxopts + ctx.attr.copts +
                             ["-MD", "-MF", "/dev/null", "-x", "c++-header"],
        quote_include_directories = included.compilation_context.quote_includes,
        use_pic = True,
    )
    action = dict(feature_configuration = features, action_name = "c++-compile")
    ctx.actions.run(
        executable = cc_common.get_tool_for_action(**action),
        arguments = cc_common.get_memory_inefficient_command_line(variables = variables, **action),
        inputs = depset([header], transitive = [included.compilation_context.headers]),
        outputs = [compiled],
        mnemonic = "CppPrecompile",
        use_default_shell_env = True,
    )
    return CcInfo(compilation_context = cc_common.create_compilation_context(
        headers = depset([header, compiled], transitive = [included.compilation_context.headers]),
    ))

precompiled_header = rule(
    implementation = _precompiled_header,
    attrs = {
        "copts": attr.string_list(),
        "deps": attr.label_list(providers = [CcInfo], doc = "Have the generated headers."),
        "includes": attr.string_list(),
        "_cc_toolchain": attr.label(default = "@bazel_tools//tools/cpp:current_cc_toolchain"),
    },
    fragments = ["cpp"],
)
