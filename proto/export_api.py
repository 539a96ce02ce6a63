#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that api/ has the public files of proto/, or writes them with --write.

The files in proto/ import each other below `proto/`, a name that many programs use themselves, and
their Go packages are those of our module. The copies have a root of their own, and no Go package
imports another one, so they compile in any module. Run it in the root of the checkout.
"""

import os
import re
import sys
from pathlib import Path

TARGET = Path("api/datumapi")
# The public files, by their Go packages.
PUBLIC = {
    "etcdpb": ["etcd/auth", "etcd/kv", "etcd/rpc", "etcd/v3election", "etcd/v3lock"],
    "configpb": ["applications", "configuration", "policy", "rollout"],
    "archivepb": ["archive"],
    "formatpb": ["cluster_format"],
    "limitspb": ["limits"],
}


def copy_of(source: Path, go_package: str) -> str:
    text = re.sub(r'(?m)^import "proto/(etcd/)?', 'import "datumapi/', source.read_text())
    text = re.sub(r'(?m)^(option go_package = )".*"', rf'\1"datumapi/{go_package}"', text)
    if source.stem == "applications":
        # policy.proto has these names too. The names of messages are not on the wire.
        text = re.sub(r"\bList(Request|Response)\b", r"ApplicationList\1", text)
    return text.replace("\n", f"\n// Generated from {source} by proto/export_api.py.\n", 1)


def main() -> int:
    os.chdir(os.environ.get("BUILD_WORKSPACE_DIRECTORY", "."))
    wanted = {TARGET / f"{Path(name).name}.proto": copy_of(Path(f"proto/{name}.proto"), package)
              for package, names in PUBLIC.items() for name in names}
    if sys.argv[1:] == ["--write"]:
        TARGET.mkdir(parents=True, exist_ok=True)
        for path, text in wanted.items():
            path.write_text(text)
    if {path: path.read_text() for path in TARGET.iterdir()} == wanted:
        return 0
    print(f"{TARGET} differs from proto/. Run `proto/export_api.py --write`")
    return 1


if __name__ == "__main__":
    sys.exit(main())
