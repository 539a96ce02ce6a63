// SPDX-License-Identifier: Apache-2.0
//
// profiles.h: Spring's documents for a profile, which have only what differs from the first one.
//
// Threads: any.

#pragma once

#include "base/values/bounds.h"
#include "base/values/tree.h"

namespace values {

// True if it sets spring.config.activate.* or spring.profiles, with dots or nested.
bool IsProfileDocument(const TreeNode& root);

// Objects are merged, and all else is replaced. `scratch` owns the new nodes. The result is
// incomplete if the budget is spent.
const TreeNode* Overlay(const TreeNode& below, const TreeNode& above, StepBudget* budget,
                        ValueTree* scratch);

}  // namespace values
