// SPDX-License-Identifier: Apache-2.0
//
// emptied_ranges.h: the ranges that one Txn has deleted, so that it does not scan them again.
//
// Threads: one.

#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/format/keys.h"

namespace store {

class EmptiedRanges {
 public:
  // A first key and an end. An empty end means no bound.
  using Span = std::pair<std::string, std::string>;

  // Returns the parts of `range` that were not empty yet, ascending. Requires: not a single key.
  std::vector<Span> Add(const KeyRange& range);
  bool Contains(std::string_view key) const;
  // The key exists again.
  void Remove(std::string_view key);
  void Clear() { ends_.clear(); }

 private:
  // By the first keys. The ranges do not overlap.
  std::map<std::string, std::string, std::less<>> ends_;
};

}  // namespace store
