#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""left_out.py BUILD_EVENTS: repeats what the tests of a run have left out.

Bazel shows no output of a test that passes.
"""

import re
import sys
from pathlib import Path
from urllib.parse import unquote

MARK = "LEFT OUT: "


def main() -> None:
    # An interrupted run leaves half a line, so this is not read as JSON.
    logs = re.findall(r'"file://([^"]*/testlogs/([^"]*)/test\.log)"', Path(sys.argv[1]).read_text())
    for log, target in sorted(set(logs)):
        for line in Path(unquote(log)).read_text(errors="replace").splitlines():
            if line.startswith(MARK):
                print(f"{MARK}{target}: {line.removeprefix(MARK)}")


if __name__ == "__main__":
    main()
