# SPDX-License-Identifier: Apache-2.0
"""Turns a pod's spec into a configuration for runc."""

import json
import re
from pathlib import Path

from api import Object
from network import NODE_ADDRESS
from volumes import Volumes, give_to_group

# For a pod that names no user. OpenShift gives it such an id, with the group 0.
ASSIGNED_ID = 1000680000


def expand(text: str, variables: dict[str, str]) -> str:
    return re.sub(r"\$\((\w+)\)", lambda found: variables.get(found[1], found[0]), text)


def variables_of(pod: Object, volumes: Volumes) -> dict[str, str]:
    (container,) = pod["spec"]["containers"]
    variables: dict[str, str] = {}
    for source in container.get("envFrom", []):
        secret = volumes.secret(pod["metadata"]["namespace"], source["secretRef"]["name"])
        assert secret, source
        variables |= secret
    for one in container.get("env", []):
        if "valueFrom" in one:
            part, field = one["valueFrom"]["fieldRef"]["fieldPath"].split(".")
            variables[one["name"]] = pod[part][field]
        else:
            variables[one["name"]] = expand(one["value"], variables)
    return variables


def write_bundle(bundle: Path, pod: Object, image: Path, network: Path, volumes: Volumes) -> None:
    (container,) = pod["spec"]["containers"]
    namespace, security = pod["metadata"]["namespace"], pod["spec"]["securityContext"]
    group = security.get("fsGroup", ASSIGNED_ID)
    variables = variables_of(pod, volumes)
    spec = json.loads((image / "config.json").read_text())
    spec["root"] = {"path": str(image / "rootfs"), "readonly": True}
    spec["hostname"] = pod["metadata"]["name"]
    spec["process"]["env"] += [f"{name}={value}" for name, value in variables.items()]
    spec["process"].update(
        terminal=False, capabilities={}, noNewPrivileges=True, rlimits=[],
        args=[expand(word, variables) for word in container["command"] + container["args"]],
        user={"uid": security.get("runAsUser", ASSIGNED_ID), "gid": security.get("runAsGroup", 0),
              "additionalGids": [group]})
    memory = container["resources"]["limits"]["memory"]
    limit = int(memory[:-2]) << {"Mi": 20, "Gi": 30}[memory[-2:]]
    spec["linux"]["resources"]["memory"] = {"limit": limit}
    spec["linux"]["cgroupsPath"] = f"datum-{pod['metadata']['uid']}"
    spec["linux"]["namespaces"] = [{"type": kind} for kind in ("pid", "ipc", "uts", "mount")]
    spec["linux"]["namespaces"].append({"type": "network", "path": str(network)})

    (bundle / "resolv.conf").write_text(
        f"nameserver {NODE_ADDRESS}\noptions ndots:5\n"
        f"search {namespace}.svc.cluster.local svc.cluster.local cluster.local\n")
    (bundle / "hosts").write_text("127.0.0.1 localhost\n")
    mounts = [(f"/etc/{name}", bundle / name, "ro") for name in ("resolv.conf", "hosts")]
    sources = {volume["name"]: volume for volume in pod["spec"].get("volumes", [])}
    for mount in container.get("volumeMounts", []):
        folder = volumes.prepare(namespace, sources[mount["name"]], bundle)
        assert folder, mount
        if not mount.get("readOnly"):
            give_to_group(folder, group)
        mounts.append((mount["mountPath"], folder, "ro" if mount.get("readOnly") else "rw"))
    spec["mounts"] += [{"destination": target, "source": str(source), "type": "bind",
                        "options": ["bind", mode]} for target, source, mode in mounts]
    (bundle / "config.json").write_text(json.dumps(spec))
