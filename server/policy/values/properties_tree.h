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

#include "server/policy/values/bounds.h"
#include "server/policy/values/outline.h"
#include "server/policy/values/properties_reader.h"
#include "server/policy/values/tree.h"

namespace server::policy {

std::optional<Mistake> NestProperties(const std::vector<PropertyLines>& documents,
                                      const Outline& schema, StepBudget* budget, ValueTree* tree);

}  // namespace server::policy
