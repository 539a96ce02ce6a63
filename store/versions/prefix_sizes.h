// SPDX-License-Identifier: Apache-2.0
//
// prefix_sizes.h: which key prefixes use the most space. For metrics.

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/engine/engine.h"

namespace store {

struct PrefixSize {
  std::string prefix;
  // The size and the number of the live datums with this prefix. Both are approximate.
  uint64_t bytes = 0;
  uint64_t keys = 0;
};

// The first two segments of a path: "/registry/pods/" of "/registry/pods/default/a", "app/db/" of
// "app/db/host". One segment if there are no more: "app/" of "app/host". Empty for other keys.
std::string_view PrefixOf(std::string_view key);

// The prefixes with most bytes, largest first, at most `count`. The size of "app/" includes that of
// "app/db/". At most a thousand searches are made, so the time does not grow with the number of
// keys. May wait for the disk.
std::vector<PrefixSize> LargestPrefixes(const Engine& engine, size_t count);

}  // namespace store
