// SPDX-License-Identifier: Apache-2.0

#include "base/values/profiles.h"

#include <algorithm>
#include <iterator>
#include <string>

namespace values {
namespace {

bool NamesProfile(const TreeNode& node, const std::string& prefix) {
  return std::ranges::any_of(node.children, [&](const TreeNode::Child& child) {
    constexpr std::string_view kActivate = "spring.config.activate.";
    const std::string name = prefix + std::string(child.name) + ".";
    if (name == "spring.profiles.") return !child.node->Is(TreeNode::kObject);
    return name.starts_with(kActivate) ||
           (kActivate.starts_with(name) && NamesProfile(*child.node, name));
  });
}

}  // namespace

bool IsProfileDocument(const TreeNode& root) { return NamesProfile(root, ""); }

const TreeNode* Overlay(const TreeNode& below, const TreeNode& above, StepBudget* budget,
                        ValueTree* scratch) {
  if (!below.Is(TreeNode::kObject) || !above.Is(TreeNode::kObject)) return &above;
  TreeNode* const merged = scratch->Add({.kind = TreeNode::kObject});
  std::ranges::set_union(above.children, below.children, std::back_inserter(merged->children), {},
                         &TreeNode::Child::name, &TreeNode::Child::name);
  for (TreeNode::Child& child : merged->children) {
    if (!budget->SpendOnBytes(sizeof(child) + child.name.size())) break;
    const TreeNode::Child* const hidden = below.Find(child.name);
    if (hidden != nullptr && hidden->node != child.node) {
      child.node = Overlay(*hidden->node, *child.node, budget, scratch);
    }
  }
  return merged;
}

}  // namespace values
