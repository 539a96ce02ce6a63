// SPDX-License-Identifier: Apache-2.0
//
// spring_settings.h: the flat settings that Spring Boot reads from a file.
//
// Threads: any. Errors: a result is incomplete if the budget is spent.

#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/values/bounds.h"
#include "base/values/properties_reader.h"
#include "base/values/tree.h"

namespace values {

struct SpringSetting {
  std::string name;
  // As Java would print the value.
  std::string text;
  size_t line = 0;
  // YAML has numbers and booleans, which convert in other ways than their texts.
  TreeNode::Kind kind = TreeNode::kString;
};

struct SpringDocument {
  // The values of spring.config.activate. Empty if the document always counts.
  std::string condition;
  std::vector<SpringSetting> settings;
};

void AddAsSpring(PropertyLines properties, SpringDocument* document);
std::optional<Mistake> FlattenAsSpring(const TreeDocument& tree, StepBudget* budget,
                                       SpringDocument* document);

// "maxsize" for max-size, maxSize and MAX_SIZE. Dots stay.
std::string RelaxedName(std::string_view name);

// The value that Spring would bind to one of these types. It is a string if none fits.
TreeNode ConvertAsSpring(const std::string& text, TreeNode::Kind kind, unsigned types);

}  // namespace values
