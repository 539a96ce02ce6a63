# SPDX-License-Identifier: Apache-2.0
"""The Debian package. It uses the building system's shared libraries, except the C++ runtime."""

import gzip
import hashlib
from pathlib import Path
from string import Template

import bundle
import files
import licences
import linked
import man_pages
from release import Release

SOURCES = files.PACKAGING / "deb"
COPIES = {
    "conffiles": "DEBIAN/conffiles",
    "copyright": "usr/share/doc/datum/copyright",
    "datum.service": "lib/systemd/system/datum.service",
    "datum.yaml": "etc/datum/datum.yaml",
    "from-etcd.conf": "usr/share/datum/from-etcd.conf",
}
COMPLETIONS = {
    "bash": "usr/share/bash-completion/completions/datumctl",
    "fish": "usr/share/fish/vendor_completions.d/datumctl.fish",
    "zsh": "usr/share/zsh/vendor-completions/_datumctl",
}


def dependencies(programs: list[Path], work: Path) -> str:
    # dpkg-shlibdeps runs only in a source package.
    files.write(work / "debian/control", "Source: datum\n\nPackage: datum\nArchitecture: any\n")
    said = files.output_of("dpkg-shlibdeps", "-O", "--warnings=0", *programs, directory=work)
    return said.strip().removeprefix("shlibs:Depends=")


def write_documents(release: Release, root: Path) -> None:
    for path, text in man_pages.pages(release).items():
        files.write(root / f"usr/share/man/{path}.gz", gzip.compress(text.encode(), mtime=0))
    files.write(root / "usr/share/doc/datum/changelog.gz",
                gzip.compress((files.CHECKOUT / "CHANGELOG.md").read_bytes(), mtime=0))


def write_control(release: Release, root: Path, depends: str, sources: licences.Sources) -> None:
    installed = files.below(root / "lib") + files.below(root / "usr")
    files.write(root / "DEBIAN/md5sums", "".join(
        f"{hashlib.md5(path.read_bytes()).hexdigest()}  {path.relative_to(root)}\n"
        for path in installed))
    files.write(root / "DEBIAN/control", Template((SOURCES / "control").read_text()).substitute(
        version=release.version, architecture=release.architecture, depends=depends,
        built_using=", ".join(sorted({f"{name} (= {at})" for name, at in sources.values()})),
        size=sum(path.stat().st_size for path in installed) // 1024))
    for script in ("postinst", "prerm", "postrm"):
        files.copy(SOURCES / script, root / "DEBIAN" / script, 0o755)


def build(release: Release, work: Path) -> Path:
    root = work / "debian/datum"
    runtime = set(filter(linked.is_runtime, linked.shared_libraries(release.programs.values())))
    programs = bundle.install_with(runtime, release, root / "usr")
    for source, path in COPIES.items():
        files.copy(SOURCES / source, root / path)
    for shell, path in COMPLETIONS.items():
        script = files.output_of(root / "usr/bin/datumctl", "completion", shell)
        if shell == "zsh":
            # zsh finds the file by its first line, and runs it for the first Tab.
            script = f'#compdef datumctl\n{script}_datumctl "$@"\n'
        files.write(root / path, script)
    files.copy_all(files.CHECKOUT / "api/datumapi", root / "usr/share/datum/api/datumapi")
    write_documents(release, root)
    sources = licences.write(release, linked.compiled_in(release.programs.values()),
                             root / "usr/share/doc/datum/licenses")
    write_control(release, root, dependencies(programs, work), sources)
    package = work / f"datum_{release.version}_{release.architecture}.deb"
    compression = ["-Zgzip", "-z1"] if release.quick else ["-Zxz"]
    files.output_of("dpkg-deb", "--root-owner-group", *compression, "--build", root, package)
    return package
