// SPDX-License-Identifier: Apache-2.0
//
// validation.h: applies valijson's constraints to a document, within a budget.
//
// It takes the place of valijson's own visitor, for the reasons in docs/adr/0014.
//
// Threads: any.

#pragma once

#include <optional>

#include "base/values/bounds.h"
#include "base/values/compiled_schema.h"
#include "base/values/tree.h"

namespace values {

std::optional<Mistake> ValidateDocument(const TreeDocument& document, const CompiledSchema& schema,
                                        StepBudget* budget);

}  // namespace values
