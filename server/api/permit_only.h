// SPDX-License-Identifier: Apache-2.0
//
// permit_only.h: for a frontend that has the answer to a Range in its cache.

#pragma once

namespace server {

// With this metadata and `with_writer`, a Range waits for all committed changes and checks the
// rights, but its answer is empty.
inline constexpr char kPermitOnlyMetadata[] = "datum-permit-only";

}  // namespace server
