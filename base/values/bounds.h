// SPDX-License-Identifier: Apache-2.0
//
// bounds.h: what bounds the time, memory and stack of a check. docs/schemas.md lists the numbers.
//
// Threads: a StepBudget belongs to one check.

#pragma once

#include <algorithm>
#include <cstddef>

#include "base/values/mistake.h"

namespace values {

inline constexpr size_t kCheckedBytesMax = 4 << 20;
// Scalars, arrays and objects. An alias counts as all that it stands for.
inline constexpr size_t kTreeNodesMax = 200'000;
inline constexpr size_t kTreeDepthMax = 100;

inline Mistake TooManyNodes(size_t line) {
  return {.line = line, .reason = "has more than 200000 values"};
}

inline Mistake NestedTooDeeply(size_t line) {
  return {.line = line, .reason = "is nested more than 100 levels deep"};
}

// Counts work, not time, so that a busy member answers as an idle one does. A step is about one
// keyword for one value.
class StepBudget {
 public:
  explicit StepBudget(size_t value_bytes)
      : left_(std::min<size_t>(500'000 + 100 * value_bytes, 20'000'000)) {}

  // Once one of these has returned false, they always do.
  bool Spend(size_t steps) {
    left_ -= std::min(left_, steps);
    return left_ > 0;
  }
  bool SpendOnBytes(size_t bytes) { return Spend(1 + bytes / 8); }

  void SpendAll() { left_ = 0; }
  bool IsSpent() const { return left_ == 0; }

 private:
  size_t left_;
};

inline Mistake TooManySteps() {
  return {.reason = "needs too many steps to check with this schema"};
}

}  // namespace values
