// SPDX-License-Identifier: Apache-2.0
//
// json_reader.h: reads JSON into a tree.
//
// Threads: any.

#pragma once

#include <optional>
#include <string_view>

#include "base/values/tree.h"

namespace values {

std::optional<Mistake> ReadJsonTree(std::string_view text, ValueTree* tree);

}  // namespace values
