#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# mixed.sh COMMAND...: runs tests/go/mixed on this system's server and the one that COMMAND starts.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
printf '#!/usr/bin/env bash\nexec %s "$@"\n' "${*@Q}" >"$work/server"
chmod +x "$work/server"
tools/dev mixed --with "$work/server"
