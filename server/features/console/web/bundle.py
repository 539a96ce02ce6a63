# SPDX-License-Identifier: Apache-2.0
"""Bundles the web application with esbuild, and writes it as C++ (../assets.h).

  bundle.py SOURCES NODE_MODULES ASSETS_CC LICENCES_TXT
"""

import gzip
import hashlib
import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

CONTENT_TYPES = {
    ".css": "text/css; charset=utf-8",
    ".html": "text/html; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".svg": "image/svg+xml",
    ".txt": "text/plain; charset=utf-8",
}
ENTRY = "src/main.tsx"


def run_esbuild(work: Path) -> dict[str, Any]:
    """Fills work/out. Returns what esbuild says about each file there."""
    # The script in .bin would need node, which may be outside the PATH of the build.
    (esbuild,) = work.glob("node_modules/@esbuild/*/bin/esbuild")
    subprocess.run(
        [esbuild, ENTRY, "--bundle", "--splitting", "--minify", "--format=esm",
         "--target=es2022", "--jsx=automatic", "--charset=utf8", "--legal-comments=none",
         # Otherwise the hashes would depend on where the modules are.
         "--preserve-symlinks",
         "--entry-names=[name]-[hash]", "--chunk-names=[name]-[hash]", "--outdir=out",
         "--metafile=meta.json", "--log-level=warning"], cwd=work, check=True)
    outputs: dict[str, Any] = json.loads((work / "meta.json").read_text())["outputs"]
    return outputs


def licences_of(outputs: dict[str, Any], work: Path) -> bytes:
    """The licence of each package that has code in the bundle. Fails if one has none."""
    packages = {match[0] for output in outputs.values() for source in output["inputs"]
                if (match := re.match(r".*node_modules/(@[^/]+/)?[^/]+", source))}
    text = "Datum's console has code of these npm packages.\n"
    for package in sorted(packages):
        about = json.loads((work / package / "package.json").read_text())
        notices = [file.read_text() for file in sorted((work / package).iterdir())
                   if file.name.lower().startswith(("licen", "notice"))]
        if not notices and "license" not in about:
            sys.exit(f"the licence of {package} is unknown")
        notice = "\n".join(notices) or f"Licence: {about['license']}. Author: {about['author']}\n"
        text += f"\n==== {about['name']} {about['version']}\n\n{notice}"
    return text.encode()


def add_hashed(files: dict[str, bytes], name: str, content: bytes) -> str:
    hashed = name.replace(".", f"-{hashlib.sha256(content).hexdigest()[:8]}.")
    files[hashed] = content
    return hashed


def literal(content: bytes) -> str:
    plain = set(range(32, 127)) - set(b'"?\\')
    spelled = [chr(byte) if byte in plain else f"\\{byte:03o}" for byte in range(256)]
    return f'{{"{"".join(spelled[byte] for byte in content)}", {len(content)}}}'


def source_of(files: dict[str, bytes]) -> str:
    rows = "".join(f'{{"{name}", "{CONTENT_TYPES[Path(name).suffix]}",\n{literal(content)},\n'
                   f"{literal(gzip.compress(content, mtime=0))}}},\n"
                   for name, content in sorted(files.items()))
    return ('#include "server/features/console/assets.h"\n'
            "std::span<const server::Asset> server::ConsoleAssets() {\n"
            f"static constexpr Asset kAssets[] = {{\n{rows}}};\nreturn kAssets;\n}}\n")


def main() -> None:
    sources, modules, assets_cc, licences_txt = (Path(argument) for argument in sys.argv[1:])
    with tempfile.TemporaryDirectory() as temporary:
        work = Path(temporary)
        # A copy, so that a developer's own node_modules beside the sources are not used.
        shutil.copytree(sources / "src", work / "src")
        (work / "node_modules").symlink_to(modules.resolve())
        outputs = run_esbuild(work)
        licences = licences_of(outputs, work)
        files = {file.name: file.read_bytes() for file in (work / "out").iterdir()}
    script = next(name for name, output in outputs.items() if output.get("entryPoint") == ENTRY)
    preloads = "".join(f'<link rel="modulepreload" href="{Path(used["path"]).name}" />'
                       for used in outputs[script]["imports"] if used["kind"] == "import-statement")
    files["index.html"] = (sources / "index.html").read_text().format(
        script=Path(script).name, style=Path(outputs[script]["cssBundle"]).name, preloads=preloads,
        icon=add_hashed(files, "icon.svg", (sources / "icon.svg").read_bytes()),
        licences=add_hashed(files, "licences.txt", licences)).encode()
    assets_cc.write_text(source_of(files))
    licences_txt.write_bytes(licences)


if __name__ == "__main__":
    main()
