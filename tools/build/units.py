#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Joins the sources of a target into a few translation units (docs/adr/0013-joined-sources.md).

The files of a target instantiate the same templates, and a unit does that only once.
"""

import argparse
import re
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

COMMENT_OR_STRING = re.compile(r"""(?s)//[^\n]*|R"(\w*)\(.*?\)\1"|'\\?"'|"(?:\\.|[^"\\\n])*\"""")
PRIVATE_PART = re.compile(r"(?ms)^namespace \{$.*?^\}  // namespace$|^static [^\n]*\n")
# clang-format puts the declarations of a namespace, and nothing else, into the first column.
DECLARATION = re.compile(
    r"(?m)^(?=[A-Za-z\[])(?:(?:[^=({<\n]|<.*>)*? )??(\w+)(?:\[\w*\])?(?: final)?(?:[({;]| [={:])")
FREE_NAME = re.compile(r"(?<![\w.])(?<!->)[A-Za-z_]\w*")
BARE_NAME = re.compile(r"(?<!::)" + FREE_NAME.pattern)
USING = re.compile(r"(?m)^using (?:::)?([\w:]+);")
# These have an effect that no single name shows.
UNNAMED_EFFECT = re.compile(
    r"(?m)^(using namespace (?!.*literals;)|enum (?!class)|\w.* operator\b)")
NOT_NAMES = {"namespace", "static_assert", "TEST", "TEST_F", "TEST_P", "INSTANTIATE_TEST_SUITE_P"}


@dataclass(frozen=True)
class Source:
    path: str
    text: str
    private_names: frozenset[str]
    used_names: frozenset[str]
    bare_names: frozenset[str]
    usings: frozenset[str]
    must_be_alone: bool

    @staticmethod
    def of(path: str, text: str) -> "Source":
        private = COMMENT_OR_STRING.sub("", "\n".join(PRIVATE_PART.findall(text)))
        names = DECLARATION.findall(private) + re.findall(r"(?m)^#define (\w+)", text)
        names += re.findall(r"int (main|LLVMFuzzerTestOneInput)\(", text)
        code = COMMENT_OR_STRING.sub("", text)
        # Such an #include cannot move to the top of a unit.
        alone = re.search(r"(?ms)^#(define|if).*^#include ", text) or UNNAMED_EFFECT.search(private)
        return Source(path, text, frozenset(names) - NOT_NAMES, frozenset(FREE_NAME.findall(code)),
                      frozenset(BARE_NAME.findall(code)), frozenset(USING.findall(code)),
                      bool(alone))

    def may_follow(self, earlier: "Source") -> bool:
        if self.must_be_alone or earlier.must_be_alone:
            return False
        # A planted library replaces the objects with planted bugs, and no others (cc.bzl).
        if ("Planted" in self.used_names) != ("Planted" in earlier.used_names):
            return False
        brought = {name.rpartition("::")[2] for name in earlier.usings - self.usings}
        return not (earlier.private_names & self.used_names or brought & self.bare_names)


def group(sources: Iterable[Source], files_max: int) -> list[list[Source]]:
    """No source of a group mentions a private name of an earlier one, so each keeps its meaning."""
    units: list[list[Source]] = []
    for source in sources:
        for unit in units:
            if len(unit) < files_max and all(map(source.may_follow, unit)):
                unit.append(source)
                break
        else:
            units.append([source])
    return units


def text_of(unit: list[Source], header: str) -> str:
    parts = [f'#include "{header}"\n'] if header else []
    if len(unit) > 1:
        # Headers come first, so that they see no private name.
        parts += dict.fromkeys(line for source in unit
                               for line in re.findall(r"(?m)^#include .*\n", source.text))
    # With #line, errors, logs and stack traces name the real files.
    return "".join(parts + [f'#line 1 "{source.path}"\n{source.text}\n' for source in unit])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--sources", nargs="+", required=True)
    parser.add_argument("--units", nargs="+", type=Path, required=True, help="some may stay empty")
    parser.add_argument("--files-max", type=int, required=True, help="in one unit")
    parser.add_argument("--header", default="", help="each unit includes it first")
    options = parser.parse_args()
    units = group((Source.of(path, Path(path).read_text("utf-8")) for path in options.sources),
                  options.files_max)
    if len(units) > len(options.units):
        last = units[-1][0]
        names = {name for unit in units[:-1] for source in unit
                 for name in source.private_names & last.used_names}
        sys.exit(f"{last.path}: too many files of this target have their own "
                 f"{', '.join(sorted(names))}. Share one definition, or use other names")
    for number, path in enumerate(options.units):
        path.write_text(text_of(units[number], options.header) if number < len(units) else "",
                        "utf-8")


if __name__ == "__main__":
    main()
