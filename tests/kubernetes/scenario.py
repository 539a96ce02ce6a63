# SPDX-License-Identifier: Apache-2.0
"""The list of scenarios."""

from collections.abc import Callable

from release import Release

Scenario = Callable[[Release], None]
# A name ends in the tool that applies the chart.
ALL: dict[str, Scenario] = {}


def scenario(*tools: str) -> Callable[[Scenario], Scenario]:
    def add(function: Scenario) -> Scenario:
        ALL.update({f"{function.__name__.replace('_', '-')}-{tool}": function for tool in tools})
        return function

    return add
