# SPDX-License-Identifier: Apache-2.0
"""A stand-in for a storage driver, and for the kubelet's work on volumes. Each one is a folder."""

import base64
import os
import shutil
import tempfile
from pathlib import Path

from api import Api, Mirror, Object
from commands import run


class Volumes:
    def __init__(self, api: Api, home: Path) -> None:
        self.api, self.home = api, home
        # Each new member writes 200 MB, to reserve space. Many at once would stall a disk.
        home.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=12g", "none", home)
        self.claims = Mirror(api, "/api/v1/persistentvolumeclaims")
        self.secrets = Mirror(api, "/api/v1/secrets")
        self.maps = Mirror(api, "/api/v1/configmaps")
        self.tokens: dict[str, str] = {}
        default = {"storageclass.kubernetes.io/is-default-class": "true"}
        api.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "folders", "annotations": default},
            "provisioner": "test/folders", "allowVolumeExpansion": True})

    def provision(self) -> None:
        claims = self.claims.all()
        for name in set(os.listdir(self.home)) - {claim["metadata"]["uid"] for claim in claims}:
            shutil.rmtree(self.home / name)
        for claim in claims:
            spec, folder = claim["spec"], self.home / claim["metadata"]["uid"]
            if folder.exists():
                continue
            (folder / "lost+found").mkdir(0o700, parents=True)
            self.api.call("POST", "/api/v1/persistentvolumes", {
                "metadata": {"name": folder.name},
                "spec": {"capacity": spec["resources"]["requests"], "storageClassName": "folders",
                         "accessModes": spec["accessModes"], "hostPath": {"path": str(folder)},
                         "claimRef": {key: claim["metadata"][key]
                                      for key in ("namespace", "name", "uid")}}})

    def of_claim(self, namespace: str, name: str) -> Path | None:
        claim = self.claims.objects.get((namespace, name))
        if not claim or claim["status"]["phase"] != "Bound":
            return None
        if "deletionTimestamp" in claim["metadata"]:
            return None
        return self.home / str(claim["spec"]["volumeName"])

    def secret(self, namespace: str, name: str) -> dict[str, str] | None:
        found = self.secrets.objects.get((namespace, name))
        return found and {key: base64.b64decode(text).decode()
                          for key, text in found["data"].items()}

    def prepare(self, namespace: str, volume: Object, home: Path) -> Path | None:
        """Returns None while the source is missing. Later calls update the files."""
        if source := volume.get("persistentVolumeClaim"):
            return self.of_claim(namespace, source["claimName"])
        files: dict[str, str] = {}
        for part in volume.get("projected", {}).get("sources", [volume]):
            if (found := self.files_of(namespace, part)) is None:
                return None
            files |= found
        return project(files, home / volume["name"])

    def files_of(self, namespace: str, part: Object) -> dict[str, str] | None:
        if source := part.get("serviceAccountToken"):
            return {source["path"]: self.token(namespace)}
        if source := part.get("secret"):
            files = self.secret(namespace, source["secretName"])
        else:
            source = part["configMap"]
            files = self.maps.objects.get((namespace, source["name"]), {}).get("data")
        if files is None:
            return {} if source.get("optional") else None
        if files and "items" in source:
            return {item["path"]: files[item["key"]] for item in source["items"]}
        return files

    def token(self, namespace: str) -> str:
        """That of the default service account. It lasts for an hour."""
        if namespace not in self.tokens:
            path = f"/api/v1/namespaces/{namespace}/serviceaccounts/default/token"
            self.tokens[namespace] = self.api.call("POST", path, {"spec": {}})["status"]["token"]
        return self.tokens[namespace]


def project(files: dict[str, str], folder: Path) -> Path:
    """Replaces all files at once, by a link, as the kubelet does."""
    folder.mkdir(exist_ok=True)
    if files != {path.name: path.read_text() for path in folder.glob("..data/*")}:
        version = Path(tempfile.mkdtemp(prefix="..", dir=folder))
        version.chmod(0o755)
        for name, text in files.items():
            (version / name).write_text(text)
            if not (folder / name).is_symlink():
                (folder / name).symlink_to(f"..data/{name}")
        (folder / "..next").symlink_to(version.name)
        os.replace(folder / "..next", folder / "..data")
    return folder


def give_to_group(folder: Path, group: int) -> None:
    """What fsGroup asks for, with the policy OnRootMismatch."""
    if folder.stat().st_gid != group:
        run("chgrp", "-R", str(group), folder)
        run("chmod", "-R", "ug+rwX", folder)
        run("find", folder, "-type", "d", "-exec", "chmod", "g+s", "{}", "+")
