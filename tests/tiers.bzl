# SPDX-License-Identifier: Apache-2.0
"""The tags of the tests that `./bazelw test //...` leaves out. CONTRIBUTING.md describes the tiers."""

# `tools/dev test --all` and CI run these.
TIER_ALL = ["manual", "tier-all"]

# Only `tools/dev release-check` runs these.
TIER_RELEASE = ["manual", "tier-release"]

TIERS = {"default": [], "all": TIER_ALL, "release": TIER_RELEASE}
