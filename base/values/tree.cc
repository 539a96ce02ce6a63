// SPDX-License-Identifier: Apache-2.0

#include "base/values/tree.h"

#include <algorithm>
#include <cmath>

namespace values {

bool TreeNode::IsInteger() const {
  return kind == kNumber && std::isfinite(number) && number == std::floor(number);
}

const TreeNode::Child* TreeNode::Find(std::string_view name) const {
  if (kind != kObject) return nullptr;
  // Most objects are small, and most of their names differ in length.
  const auto found = children.size() <= 8
                         ? std::ranges::find(children, name, &Child::name)
                         : std::ranges::lower_bound(children, name, {}, &Child::name);
  return found != children.end() && found->name == name ? &*found : nullptr;
}

std::string_view ValueTree::Keep(std::string_view name) {
  if (name.empty()) return "";
  char* const copy = static_cast<char*>(names.allocate(name.size(), 1));
  return {copy, name.copy(copy, name.size())};
}

std::optional<Mistake> SortProperties(TreeNode* object) {
  std::ranges::sort(object->children, {}, &TreeNode::Child::name);
  const auto twice = std::ranges::adjacent_find(object->children, {}, &TreeNode::Child::name);
  if (twice == object->children.end()) return std::nullopt;
  return Mistake{.line = std::max(twice[0].line, twice[1].line),
                 .reason = "has the property " + Abridged(twice->name) + " twice"};
}

}  // namespace values
