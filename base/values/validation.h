// SPDX-License-Identifier: Apache-2.0
//
// validation.h: applies a schema to a document, within a budget. docs/adr/0014 says why no library
// does that.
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
