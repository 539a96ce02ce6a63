# SPDX-License-Identifier: Apache-2.0
"""The container image, as an archive of an OCI image layout with one layer."""

import json
from pathlib import Path

import bundle
import files
import licences
import linked
from release import Release

MEDIA = "application/vnd.oci.image"
# The names by which manifests and health checks call the programs of etcd's image.
ALIASES = {"etcd": "datum-server", "etcdctl": "datumctl", "etcdutl": "datumctl"}
# The bundle in /etc/ssl would also have the private CAs of the machine that builds.
PUBLIC_CAS = Path("/usr/share/ca-certificates/mozilla")


def write_root(release: Release, root: Path) -> None:
    bundled = bundle.install(release, root / "usr/local")
    for alias, program in ALIASES.items():
        (root / "usr/local/bin" / alias).symlink_to(program)
    glibc = bundle.glibc(release) | {linked.loader(release.programs["datum-server"])}
    for library in glibc:
        files.copy(library, root / library.relative_to("/"), 0o755)
    authorities = files.below(PUBLIC_CAS)
    files.write(root / "etc/ssl/certs/ca-certificates.crt",
                "".join(path.read_text() for path in authorities))
    files.copy_all(files.PACKAGING / "image", root)
    for writable in ("tmp", "var/lib/etcd"):
        (root / writable).mkdir(parents=True)
        (root / writable).chmod(0o1777)
    licences.write(release, bundled | glibc | set(authorities),
                   root / "usr/local/share/licenses/datum")


def add_blob(layout: Path, path: Path, kind: str) -> dict[str, object]:
    """Returns the blob's descriptor."""
    digest = files.sha256(path)
    files.copy(path, layout / "blobs/sha256" / digest)
    return {"mediaType": f"{MEDIA}.{kind}", "digest": f"sha256:{digest}",
            "size": path.stat().st_size}


def add_json(layout: Path, value: object, kind: str) -> dict[str, object]:
    path = layout.parent / f"{kind}.json"
    files.write(path, json.dumps(value))
    return add_blob(layout, path, f"{kind}.v1+json")


def configuration(release: Release, layer: Path) -> dict[str, object]:
    return {
        "architecture": release.architecture,
        "os": "linux",
        # Like etcd's image, it has no entry point and no user. Manifests for etcd rely on that.
        "config": {
            "Cmd": ["/usr/local/bin/etcd"],
            "Env": ["PATH=/usr/local/bin"],
            "ExposedPorts": {"2379/tcp": {}, "2380/tcp": {}},
            "WorkingDir": "/var/lib/etcd",
            "Labels": {
                "org.opencontainers.image.title": "Datum",
                "org.opencontainers.image.version": release.version,
                "org.opencontainers.image.revision": release.commit,
                "datum.etcd-tag": f"{release.api_version}-datum.{release.version}",
            },
        },
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{files.sha256(layer)}"]},
    }


def build(release: Release, work: Path) -> Path:
    root, layout = work / "image/root", work / "image/layout"
    write_root(release, root)
    layer = files.tar(root, ["."], work / "image/layer.tar")
    manifest = add_json(layout, {
        "schemaVersion": 2,
        "mediaType": f"{MEDIA}.manifest.v1+json",
        "config": add_json(layout, configuration(release, layer), "config"),
        "layers": [add_blob(layout, files.gzip(layer, release.quick), "layer.v1.tar+gzip")],
    }, "manifest")
    manifest["annotations"] = {"org.opencontainers.image.ref.name": release.version}
    files.write(layout / "index.json", json.dumps({"schemaVersion": 2, "manifests": [manifest]}))
    files.write(layout / "oci-layout", json.dumps({"imageLayoutVersion": "1.0.0"}))
    return files.tar(layout, ["oci-layout", "index.json", "blobs"],
                     work / f"datum-{release.version}-image.tar")
