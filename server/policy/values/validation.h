// SPDX-License-Identifier: Apache-2.0
//
// validation.h: applies valijson's constraints to a document, within a budget.
//
// It takes the place of valijson's own visitor, for the reasons in docs/adr/0014.
//
// Threads: any.

#pragma once

#include <optional>

#include "server/policy/values/bounds.h"
#include "server/policy/values/compiled_schema.h"
#include "server/policy/values/tree.h"

namespace server::policy {

std::optional<Mistake> ValidateDocument(const TreeDocument& document, const CompiledSchema& schema,
                                        StepBudget* budget);

}  // namespace server::policy
