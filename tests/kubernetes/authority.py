# SPDX-License-Identifier: Apache-2.0
"""A certificate authority."""

import tempfile
from collections.abc import Sequence
from pathlib import Path

from commands import run

NEW = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc")


class Authority:
    def __init__(self, home: Path) -> None:
        self.home = home
        self.certificate = home / "ca.crt"
        if not home.exists():
            home.mkdir(parents=True)
            run(*NEW, "-subj", f"/CN={home.name}", "-keyout", "ca.key", "-out", "ca.crt",
                "-addext", "keyUsage=keyCertSign", directory=home)

    def issue(self, names: Sequence[str], usages: Sequence[str] = ("serverAuth",)) -> Path:
        """Returns a directory with tls.crt, tls.key and ca.crt."""
        directory = Path(tempfile.mkdtemp(dir=self.home))
        run(*NEW, "-subj", "/O=datum", "-CA", "../ca.crt", "-CAkey", "../ca.key",
            "-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName={','.join(names)}",
            "-addext", f"extendedKeyUsage={','.join(usages)}", "-keyout", "tls.key",
            "-out", "tls.crt", directory=directory)
        (directory / "ca.crt").write_text(self.certificate.read_text())
        return directory
