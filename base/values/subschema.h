// SPDX-License-Identifier: Apache-2.0
//
// subschema.h: one object of a compiled schema.
//
// Threads: any may read it, once the schema is compiled.

#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/values/keywords.h"
#include "base/values/patterns.h"
#include "base/values/tree.h"

namespace values {

struct Subschema;

// One keyword with its value.
struct Rule {
  struct Part {
    // For $dynamicRef, this is the anchor.
    std::string_view name;
    const Subschema* schema = nullptr;
    const Pattern* pattern = nullptr;
  };

  const Subschema& schema() const { return *parts[0].schema; }

  Keyword::Id id = Keyword::kNote;
  const TreeNode* value = nullptr;
  // One for each child of an array or a map of subschemas, and otherwise at most one.
  std::vector<Part> parts;
};

// A schema with an address of its own.
struct Resource {
  Draft draft = Draft::kAny;
  // $recursiveAnchor has the empty name.
  std::map<std::string_view, const Subschema*> dynamic_anchors;
};

struct Subschema {
  const Rule* Find(Keyword::Id id) const {
    const auto found = std::ranges::find(rules, id, &Rule::id);
    return found == rules.end() ? nullptr : &*found;
  }

  const Resource* resource = nullptr;
  // The schema `false`.
  bool allows_nothing = false;
  // The JsonType bits that `type` names.
  unsigned types = 0;
  // Sorted by id.
  std::vector<Rule> rules;
  // The subschemas for the same value: those of $ref, allOf, if and so on.
  std::vector<const Subschema*> in_place;
  // The properties that it names, with their subschemas or null.
  std::vector<std::pair<std::string_view, const Subschema*>> named;
  // The subschemas for other properties, and for items.
  std::vector<const Subschema*> others;
};

// Visits the values of an enum or a const, until `test` returns true.
template <typename Test>
bool AnyChoice(const Rule& rule, Test test) {
  if (rule.id == Keyword::kConst) return test(rule.value);
  return rule.id == Keyword::kEnum &&
         std::ranges::any_of(rule.value->children, test, &TreeNode::Child::node);
}

}  // namespace values
