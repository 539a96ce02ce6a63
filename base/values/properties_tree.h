// SPDX-License-Identifier: Apache-2.0
//
// properties_tree.h: turns names such as db.hosts[0] into objects and arrays.
//
// The schema decides where a dot divides a name, as the type does in the Go and Java libraries. So
// it may describe `db.url` as one property, or as `url` in the object `db`.
//
// Threads: any.

#pragma once

#include <optional>
#include <vector>

#include "base/values/bounds.h"
#include "base/values/properties_reader.h"
#include "base/values/subschema.h"
#include "base/values/tree.h"

namespace values {

std::optional<Mistake> NestProperties(const std::vector<PropertyLines>& documents,
                                      const Subschema& schema, StepBudget* budget, ValueTree* tree);

}  // namespace values
