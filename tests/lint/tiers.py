# SPDX-License-Identifier: Apache-2.0
"""Finds tests that run in no tier (CONTRIBUTING.md).

  tiers.py ROOT   reads Bazel's XML of the test targets from stdin; exit code 1 for offences

run_go_tests.py checks the other half: that each Go test of a target has run.
"""

import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

import go_source
import lint

# These tests need a build of an older commit. The stage `upgrade` of release-check runs them.
WITHOUT_A_TARGET = Path("tests/go/upgrade")
TIER_TAGS = {"tier-all", "tier-release"}


@dataclass
class Target:
    label: str
    tags: set[str]
    arguments: list[str]


def targets_in(xml: str) -> list[Target]:
    def strings(rule: ElementTree.Element, name: str) -> list[str]:
        return [item.attrib["value"] for item in rule.iterfind(f"list[@name='{name}']/string")]

    return [Target(rule.attrib["name"], set(strings(rule, "tags")), strings(rule, "args"))
            for rule in ElementTree.fromstring(xml).iterfind("rule")]


def check_target(target: Target, release_scripts: str) -> Iterator[str]:
    if len(target.tags & TIER_TAGS) != int("manual" in target.tags):
        yield f"{target.label}: no single tier runs it; take its tags from tests/tiers.bzl"
    elif ("tier-release" in target.tags and "compat" not in target.tags
          and target.label not in release_scripts):
        yield f"{target.label}: no stage runs it; tag it compat, or name it in tests/release"


def go_tests_of(root: Path, target: Target) -> set[tuple[Path, str]]:
    package, *parts = target.arguments
    without = [part.removeprefix("--without=") for part in parts if part.startswith("--")]
    parts = [part for part in parts if not part.startswith("--")]
    return {(Path(package), test)
            for test in go_source.chosen_tests(root / package, parts, without)}


def check_go(sources: dict[Path, str], run: set[tuple[Path, str]]) -> Iterator[str]:
    for path, text in sorted(sources.items()):
        package = [other for where, other in sources.items() if where.parent == path.parent]
        for name in go_source.lost_tests_in(text, package):
            yield f"{path}: nothing calls {name}; if it is a test, name it Test and a capital"
        for name in go_source.tests_in(text):
            if not path.name.endswith("_test.go"):
                yield f"{path}: go does not run {name}; the name of the file must end in _test.go"
            elif (path.parent, name) not in run and path.parent != WITHOUT_A_TARGET:
                yield f"{path}: no target runs {name}; add the file or its package to a go_test"


def check(root: Path, paths: list[str], targets: list[Target]) -> Iterator[str]:
    scripts = "".join((root / path).read_text() for path in paths
                      if path.startswith("tests/release/"))
    run: set[tuple[Path, str]] = set()
    for target in targets:
        yield from check_target(target, scripts)
        if "go_test" in target.tags:
            run |= go_tests_of(root, target)
    sources = {Path(path): (root / path).read_text() for path in paths if path.endswith(".go")}
    yield from check_go(sources, run)
    present = {(path.parent, name) for path, text in sources.items()
               for name in go_source.tests_in(text)}
    for package, name in sorted(run - present):
        yield f"{package}: a go_test names {name}, but there is no such test"


def main() -> int:
    targets = targets_in(sys.stdin.read())
    offences = list(check(Path(sys.argv[1]), list(lint.files_of(sys.argv[1])), targets))
    print(*offences, f"tiers: {len(targets)} targets, {len(offences)} offences", sep="\n")
    return 1 if offences or not targets else 0


if __name__ == "__main__":
    sys.exit(main())
