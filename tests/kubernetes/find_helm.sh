# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Tests source this file to get PyYAML and Helm 3. The scenarios use Helm 4. Debian has none, so
# conda's own library installs conda-forge's once.
version=3.14.4
export HOME=${HOME:-$(getent passwd "$UID" | cut -d: -f6)}
tools=$HOME/.cache/datum-helm-$version
export PYTHONPATH=$tools/python PATH=$tools/helm/bin:$PATH KUBECONFIG=$tools/no-cluster
mkdir -p "$tools"
(
  flock 9
  [ ! -f "$tools/complete" ] || exit 0
  python3 -m pip install --quiet --upgrade --target "$PYTHONPATH" py-rattler==0.30.2 PyYAML==6.0.5
  python3 - "kubernetes-helm==$version" "$tools" <<'END'
import asyncio, os, sys, rattler
system = rattler.VirtualPackage.detect()
packages = asyncio.run(rattler.solve(["conda-forge"], [sys.argv[1]], virtual_packages=system))
asyncio.run(rattler.install(packages, f"{sys.argv[2]}/helm", show_progress=False))
# Python's shutdown can crash a thread of the library (PyO3/pyo3-async-runtimes#40).
os._exit(0)
END
  touch "$tools/complete"
) 9>"$tools/lock"
