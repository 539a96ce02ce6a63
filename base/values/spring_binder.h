// SPDX-License-Identifier: Apache-2.0
//
// spring_binder.h: builds the value that Spring Boot's binder would give to a class. The schema
// stands for that class.
//
// Threads: any.

#pragma once

#include <optional>
#include <vector>

#include "base/values/expectations.h"
#include "base/values/spring_settings.h"

namespace values {

// Later documents win. Adds one document to `tree`.
std::optional<Mistake> BindAsSpring(const std::vector<const SpringDocument*>& documents,
                                    Expectations* places, StepBudget* budget, ValueTree* tree);

}  // namespace values
