#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that links.py finds each kind of broken reference, and accepts the right ones."""

import unittest

from links import Checkout

OTHER_PAGE = "# The `log`, and more\n\n## Twice\n\n## Twice\n\n```\n# a comment\n```\n"
TESTS = "func TestKill(t *testing.T) {}\nTEST_F(CoreTest,\n       Votes) {}\n"


def problems_of(text: str) -> list[str]:
    pages = {"docs/page.md": text, "README.md": OTHER_PAGE}
    return list(Checkout([*pages, "store/keys.h", "tools/dev"], pages, TESTS).problems())


class LinksTest(unittest.TestCase):
    def test_right_references_pass(self) -> None:
        for text in [
            "[a](../README.md) [b](../store) [c](https://example.com/none)",
            "[a](../README.md#the-log-and-more) [b](../README.md#twice-1)",
            "# Here\n[a](#here)",
            "`store/keys.h` `store/keys` `store/k*` `store/` `tools/dev lint` `//store/...`",
            "`jobs/none` `/store/none` `[a](none.md)`",
            "TestKill, TestK*, `KV.Put` and `CoreTest.Votes`",
            "```\n[a](none.md) `store/none.h`\n```",
        ]:
            with self.subTest(text):
                self.assertEqual(problems_of(text), [])

    def test_broken_references_fail(self) -> None:
        for text in [
            "[a](none.md)",
            "![a](none.svg)",
            "[a]: none.md",
            "[a](README.md)",
            "[a](#none)",
            "[a](../README.md#twice-2)",
            "[a](../README.md#a-comment)",
            "`store/keys.cc`",
            "`store/key`",
            "`store/none_*`",
            "`./tools/none --flag`",
            "`//store/none:target`",
            "TestKilled",
            "`CoreTest.Vote`",
        ]:
            with self.subTest(text):
                self.assertEqual(len(problems_of(text)), 1)

    def test_a_problem_names_its_line(self) -> None:
        self.assertEqual(
            problems_of("```\ncode\n```\n`store/none`"), ["docs/page.md:4: there is no store/none"]
        )


if __name__ == "__main__":
    unittest.main()
