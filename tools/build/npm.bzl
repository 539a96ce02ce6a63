# SPDX-License-Identifier: Apache-2.0
"""A repository with the npm packages of a lock file."""

def _npm_modules(repository):
    repository.file("package.json", repository.read(repository.attr.package), legacy_utf8 = False)
    repository.file("package-lock.json", repository.read(repository.attr.lock), legacy_utf8 = False)
    if repository.which("npm") == None:
        fail("The console needs npm. ./bazelw installs it.")

    # npm checks each package against its hash in the lock file. No package needs its scripts.
    command = ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"]
    done = repository.execute(command + ["--include=dev" if repository.attr.dev else "--omit=dev"])
    if done.return_code != 0:
        fail("npm could not install the console's packages:\n" + done.stderr)

    # The lock file stands for the modules beside it, so Bazel need not look at each of their files.
    repository.file("BUILD", 'exports_files(["package-lock.json"])\n')

npm_modules = repository_rule(
    implementation = _npm_modules,
    attrs = {
        "package": attr.label(mandatory = True),
        "lock": attr.label(mandatory = True),
        "dev": attr.bool(doc = "Also installs what only tests need."),
    },
)
