// SPDX-License-Identifier: Apache-2.0
//
// outline.h: what we know of a subschema besides valijson's constraints.
//
// Threads: any may read it, once the schema is compiled.

#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/values/tree.h"

namespace values {

struct Outline {
  // An enum or a const. valijson does not give their values back.
  struct Choice {
    std::vector<const TreeNode*> values;
    std::string reason;
  };

  // The schema `false`.
  bool allows_nothing = false;
  // The target of $ref, as an index of CompiledSchema::targets.
  std::optional<size_t> target;
  std::vector<Choice> choices;

  // The subschemas for the same value: those of $ref, allOf, if and so on.
  std::vector<const Outline*> in_place;
  // The properties that it names, with their subschemas or null.
  std::vector<std::pair<std::string_view, const Outline*>> named;
  // The subschemas for other properties, and for items.
  std::vector<const Outline*> others;
  // It limits the type.
  bool has_type = false;
  // It describes an object or an array.
  bool has_parts = false;
};

}  // namespace values
