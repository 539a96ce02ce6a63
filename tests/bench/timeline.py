# SPDX-License-Identifier: Apache-2.0
"""Draws the longest call of each second as an SVG file, with one panel for each load."""

import math

from plot import WIDTH, text

COLORS = {"datum": "#2563a8", "release": "#8a9bb0", "etcd": "#d9822b"}
LEFT = 60
RIGHT = WIDTH - 20
HEIGHT = 120
PANEL = HEIGHT + 50
TOP = 30
# The axis is logarithmic, from 1 ms to 10 s.
LABELS = ("1 ms", "10 ms", "100 ms", "1 s", "10 s")


def panel(title: str, servers: dict[str, list[int]], top: int) -> list[str]:
    bottom = top + 20 + HEIGHT
    seconds = max(len(series) for series in servers.values())

    def x_of(second: float) -> float:
        return LEFT + (RIGHT - LEFT) * second / seconds

    def y_of(time_us: int) -> float:
        decades = len(LABELS) - 1
        return bottom - HEIGHT * min(max(math.log10(time_us / 1000), 0), decades) / decades

    drawn = [text(LEFT, top + 12, title, size=12, weight="bold")]
    for decade, label in enumerate(LABELS):
        y = y_of(1000 * 10**decade)
        drawn += [f'<path d="M{LEFT} {y:.1f}H{RIGHT}" stroke="#ddd"/>',
                  text(LEFT - 6, y + 4, label, anchor="end", size=10)]
    drawn += [text(x_of(second), bottom + 14, f"{second} s", anchor="middle", size=10)
              for second in range(0, seconds + 1, 10)]
    for server, series in servers.items():
        # No call has ended in a second with 0.
        points = " ".join(f"{x_of(second + 0.5):.1f},{y_of(time_us):.1f}"
                          for second, time_us in enumerate(series) if time_us)
        drawn.append(f'<polyline points="{points}" fill="none" stroke="{COLORS[server]}" '
                     f'stroke-width="1.5"/>')
    return drawn


def svg(loads: dict[str, dict[str, list[int]]]) -> str:
    """`loads` has the microseconds for each load, server and second."""
    drawn = [text(10, 18, "The longest Txn of each second: less is better", size=12)]
    for at, (server, color) in enumerate(COLORS.items()):
        x = WIDTH - 270 + 90 * at
        drawn += [f'<rect x="{x}" y="8" width="11" height="11" fill="{color}"/>',
                  text(x + 16, 18, server, size=12)]
    for at, (title, servers) in enumerate(loads.items()):
        drawn += panel(title, servers, TOP + at * PANEL)
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" '
            f'height="{TOP + len(loads) * PANEL}" font-family="sans-serif" fill="#222">\n'
            '<rect width="100%" height="100%" fill="#fff"/>\n' + "\n".join(drawn) + "\n</svg>\n")
