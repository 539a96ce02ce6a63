# SPDX-License-Identifier: Apache-2.0
"""A stand-in for Argo CD, with the command line of `helm install` and `helm upgrade`.

It keeps all values so far in the working directory, as a repository would.
"""

import json
import os
import sys
from pathlib import Path

from api import Object
from commands import run, until
from manifests import render


def run_hook(name: str, hook: Object) -> None:
    run("kubectl", "delete", "--ignore-not-found", name)
    run("kubectl", "create", "-f-", given=json.dumps(hook))
    end = until("the hook ends", lambda: run(
        "kubectl", "get", name, "-o=jsonpath={.status.conditions[*].type}"), 300)
    assert "Fail" not in end, f"the hook {name} failed"
    run("kubectl", "delete", name)


def sync(release: str, chart: str, *flags: str) -> None:
    file = Path("application.json")
    before = json.loads(file.read_text()) if file.exists() else {"flags": [], "names": []}
    values = before["flags"] + [flag for flag in flags if flag != "--reuse-values"]
    objects = render(release, chart, f"--namespace={os.environ['NAMESPACE']}", *values)
    for name, one in list(objects.items()):
        if events := one["metadata"].get("annotations", {}).get("helm.sh/hook"):
            del objects[name]
            # Argo CD cannot tell an install from an upgrade. Both kinds become PreSync.
            if {"pre-install", "pre-upgrade"} & set(events.split(",")):
                run_hook(name, one)
    run("kubectl", "apply", "-f-", given="\n".join(map(json.dumps, objects.values())))
    for name in before["names"] - objects.keys():
        run("kubectl", "delete", name)
    file.write_text(json.dumps({"flags": values, "names": list(objects)}))


if __name__ == "__main__":
    assert sys.argv[1] in ("install", "upgrade"), sys.argv
    sync(*sys.argv[2:])
