// SPDX-License-Identifier: Apache-2.0
//
// key_walk.h: visits any number of keys with bounded memory, while the visitor changes them.

#pragma once

#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "store/engine/engine.h"

namespace store {

using VisitKey = absl::FunctionRef<absl::Status(std::string_view key)>;

// Visits the keys from `begin` on, and below `end` unless that is empty. No cursor is open during a
// visit. Errors: those of the reader and of `visit`.
absl::Status WalkKeys(const Reader& reader, Family family, std::string_view begin,
                      std::string_view end, VisitKey visit);

}  // namespace store
