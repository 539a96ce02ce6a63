#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that a source keeps its meaning when the build joins it with others."""

import re
import sys
import unittest
from functools import cache
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "tools/build"))
import units

CHECKOUT = Path(units.__file__).parents[2]


def are_joined(*texts):
    return len(units.group([units.Source.of("a.cc", text) for text in texts], 10)) == 1


def private(declaration):
    return f"namespace {{\n{declaration}\n}}  // namespace\n"


@cache
def headers_of(path):
    named = [CHECKOUT / name for name in re.findall(r'(?m)^#include "(.*)"', path.read_text())]
    return {one for header in named if header.exists() for one in {header} | headers_of(header)}


def namespace_of(path):
    return re.findall(r"(?m)^namespace (\S+) \{", path.read_text())[-1:]


@cache
def names_of(header):
    return set(units.DECLARATION.findall(units.COMMENT_OR_STRING.sub("", header.read_text())))


class UnitsTest(unittest.TestCase):
    def test_a_source_never_sees_a_private_name_that_it_mentions(self):
        for declaration in ("int Name(int a) {}", "constexpr char Name[] = {};", "int* Name;",
                            "class Name final : A {", "using Name = int;", "enum class Name {",
                            "std::function<void(int a)> Name(", "[[noreturn]] void Name() {"):
            with self.subTest(declaration):
                self.assertFalse(are_joined(private(declaration), "auto b = Name(1.5);"))
                self.assertTrue(are_joined(private(declaration), 'a.Name("Name");  // Name'))
        self.assertFalse(are_joined("static int Name();\n", "Name();"))
        self.assertFalse(are_joined("#define NAME 1\n", "NAME"))

    def test_a_using_declaration_reaches_only_sources_that_have_it_too(self):
        self.assertFalse(are_joined("using a::Name;", "Name();"))
        self.assertTrue(are_joined("using a::Name;", "using a::Name;\nName();", "b::Name();"))
        for declaration in ("using namespace a;", "enum Kind { kOne };", "bool operator<(A, A);"):
            self.assertFalse(are_joined(private(declaration), ""), declaration)

    def test_planted_bugs_and_configured_headers_stay_apart(self):
        self.assertFalse(are_joined("", 'base::Planted("a");'))
        self.assertFalse(are_joined("", "#define WITH_TLS\n#include <library.h>\n"))

    def test_no_private_name_is_also_in_a_header_of_a_neighbour(self):
        """In a unit, a call could choose the function of that header without any error."""
        sources = [path for top in ("base", "client", "raft", "rpc", "server", "store", "tests")
                   for path in (CHECKOUT / top).rglob("*.cc") if "node_modules" not in path.parts]
        self.assertGreater(len(sources), 500)
        clashes = []
        for path in sources:
            names = units.Source.of("", path.read_text()).private_names
            others = set().union(*map(headers_of, path.parent.glob("*.cc"))) - headers_of(path)
            clashes += [f"{path}: rename {name}, because {header} has it too"
                        for header in others for name in names & names_of(header)
                        if namespace_of(header) == namespace_of(path)]
        self.assertEqual(clashes, [])


if __name__ == "__main__":
    unittest.main()
