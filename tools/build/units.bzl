# SPDX-License-Identifier: Apache-2.0
"""Joins sources into a few translation units (docs/adr/0013-joined-sources.md)."""

# Larger units save little more, and make each edit slower.
_FILES_MAX = 12

# Bazel must know the outputs before anybody reads the sources. Files with equal private names need
# more units, and an empty one costs nothing.
_SPARE_UNITS = 4

def _units(ctx):
    sources = ctx.files.srcs
    count = min(len(sources), len(sources) // _FILES_MAX + _SPARE_UNITS)
    units = [ctx.actions.declare_file("%s_%d.cc" % (ctx.label.name, i)) for i in range(count)]
    arguments = ctx.actions.args()
    arguments.add_all("--sources", sources)
    arguments.add_all("--units", units)
    arguments.add("--files-max", _FILES_MAX)
    arguments.add("--header=" + ctx.attr.header)
    ctx.actions.run(
        executable = ctx.file._program,
        arguments = [arguments],
        inputs = sources,
        outputs = units,
        mnemonic = "CppJoin",
        use_default_shell_env = True,
    )
    return DefaultInfo(files = depset(units))

units = rule(
    implementation = _units,
    attrs = {
        "header": attr.string(doc = "Each unit includes it first."),
        "srcs": attr.label_list(allow_files = [".cc"]),
        "_program": attr.label(default = ":units.py", allow_single_file = True),
    },
)
