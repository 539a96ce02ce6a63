# SPDX-License-Identifier: Apache-2.0
"""Checks C++ files against the targets that have them.

Bazel's visibility says which targets may depend on which. But g++ also finds a header whose target
is no dependency, and Bazel does not know of a file that no target names.
"""

import builtins
import os
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import PurePath
from typing import Any

Finding = tuple[str, int, str, str]  # path, line, rule, message


@dataclass
class Target:
    rule: str
    label: str
    srcs: list[str]
    hdrs: list[str]
    deps: list[str]


def full_label(package: str, label: str) -> str:
    if label.startswith(":"):
        return f"//{package}{label}"
    return label if ":" in label else f"{label}:{os.path.basename(label)}"


def targets_of(package: str, text: str, paths: Sequence[str]) -> list[Target]:
    """Runs a BUILD file as Python, in which each unknown function only records its call."""
    names = [path.removeprefix(package + "/") for path in paths if path.startswith(package + "/")]
    targets = []

    def matches(name: str, patterns: Sequence[str]) -> bool:
        return any(name.count("/") == pattern.count("/") and PurePath(name).match(pattern)
                   for pattern in patterns)

    def glob(include: Sequence[str], exclude: Sequence[str] = ()) -> list[str]:
        return [name for name in names if matches(name, include) and not matches(name, exclude)]

    def recorder(rule: str) -> Callable[..., None]:
        def record(*_: Any, **given: Any) -> None:
            srcs, hdrs = ([f"{package}/{name}" for name in given.get(key, [])]
                          for key in ("srcs", "hdrs"))
            deps = [full_label(package, label) for label in given.get("deps", [])]
            targets.append(Target(rule, f"//{package}:{given.get('name')}", srcs, hdrs, deps))
        return record

    called = set(re.findall(r"(\w+)\(", text)) - set(dir(builtins))
    loaded = re.findall(r'"([A-Z_]+)"', text)
    constants: dict[str, list[str]] = {name: [] for name in loaded}
    functions = {rule: recorder(rule) for rule in called}
    exec(text, {**constants, **functions, "glob": glob})  # noqa: S102
    return targets


def check_includes(path: str, text: str, target: Target,
                   owners: dict[str, Target]) -> Iterator[Finding]:
    for number, line in enumerate(text.splitlines(), 1):
        match = re.match(r'\s*#\s*include\s*[<"]([^>"]+)', line)
        if not match or match[1] not in owners or match[1] in target.srcs + target.hdrs:
            continue
        owner = owners[match[1]]
        if owner.label not in target.deps:
            yield path, number, "layering", f"{target.label} needs {owner.label} in its deps"
        elif match[1] not in owner.hdrs and not path.startswith("tests/"):
            yield path, number, "layering", f"{match[1]} is private to {owner.label}"


def check_file(path: str, text: str, targets: Sequence[Target],
               owners: dict[str, Target]) -> Iterator[Finding]:
    homes = [target for target in targets if path in target.srcs + target.hdrs]
    rules = {target.rule for target in homes}
    if not homes:
        yield path, 1, "build", "name it in a target, or delete it"
    elif re.search(r"^\s*(TYPED_)?TEST(_[FP])?\(", text, re.MULTILINE) and not (
            rules & {"cc_test", "unit_test"}):
        yield path, 1, "build", "no target runs its tests; name it *_test.cc"
    elif (path.endswith(".cc") and "base::Planted(" in text and "planted_library" not in rules
          and not path.endswith("_test.cc")):
        yield path, 1, "build", "add it to the planted_library of its folder"
    for target in homes:
        # A planted_library compiles files that are also in another target.
        if target.rule != "planted_library":
            yield from check_includes(path, text, target, owners)


def check(files: dict[str, str]) -> Iterator[Finding]:
    """`files` has the text of each file, by its path."""
    code = [path for path in files if path.endswith((".cc", ".h"))]
    targets = [target for package in sorted({os.path.dirname(path) for path in code})
               for target in targets_of(*nearest_build(package, files), code)]
    owners = {path: target for target in targets for path in target.srcs + target.hdrs}
    for path in code:
        yield from sorted(set(check_file(path, files[path], targets, owners)))
    for path in files:
        name = os.path.basename(path)
        if (re.search(r"(_test|selftest)\.(py|sh)$", name)
                and name not in nearest_build(os.path.dirname(path), files)[1]):
            yield path, 1, "build", "name this test in a target, or delete it"


def nearest_build(folder: str, files: dict[str, str]) -> tuple[str, str]:
    while folder and f"{folder}/BUILD.bazel" not in files:
        folder = os.path.dirname(folder)
    return folder, files.get(os.path.join(folder, "BUILD.bazel"), "")
