#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# mixed.sh SERVER DATUMCTL RUNNER...: runs `tools/dev mixed` with programs that RUNNER starts.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
runner=("${@:3}")
wrap() {
  printf '#!/usr/bin/env bash\nexec %s %q "$@"\n' "${runner[*]@Q}" "$1" >"$2"
  chmod +x "$2"
}
wrap "$1" "$work/server"
wrap "$2" "$work/datumctl"
tools/dev mixed "$work/server" "$work/datumctl"
