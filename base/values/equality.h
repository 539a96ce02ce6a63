// SPDX-License-Identifier: Apache-2.0
//
// equality.h: compares values, for enum, const and uniqueItems.
//
// Threads: any. Errors: a result means nothing if the budget is spent.

#pragma once

#include <cstddef>
#include <optional>
#include <utility>

#include "base/values/bounds.h"
#include "base/values/tree.h"

namespace values {

bool AreEqual(const TreeNode& a, const TreeNode& b, StepBudget* budget);

// The indexes of two equal items, in linear time.
std::optional<std::pair<size_t, size_t>> FindEqualItems(const TreeNode& array, StepBudget* budget);

}  // namespace values
