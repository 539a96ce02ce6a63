// SPDX-License-Identifier: Apache-2.0

#include "base/values/equality.h"

#include <algorithm>
#include <unordered_map>

#include "absl/hash/hash.h"

namespace values {
namespace {

size_t HashOfNode(const TreeNode& node, StepBudget* budget) {
  if (!budget->SpendOnBytes(node.text.size())) return 0;
  if (node.Is(TreeNode::kString) || node.kind >= TreeNode::kTagged) return absl::HashOf(node.text);
  size_t hash = absl::HashOf(node.kind, node.truth, node.number);
  for (const TreeNode::Child& child : node.children) {
    budget->SpendOnBytes(child.name.size());
    hash = absl::HashOf(hash, child.name, HashOfNode(*child.node, budget));
  }
  return hash;
}

}  // namespace

bool AreEqual(const TreeNode& a, const TreeNode& b, StepBudget* budget) {
  if (!budget->SpendOnBytes(std::min(a.text.size(), b.text.size()))) return false;
  if (a.Is(TreeNode::kString) && b.Is(TreeNode::kString)) return a.text == b.text;
  if (a.kind != b.kind) return false;
  if (a.kind >= TreeNode::kTagged) return a.text == b.text;
  if (a.Is(TreeNode::kBoolean)) return a.truth == b.truth;
  if (a.integer.has_value() && b.integer.has_value()) return a.integer == b.integer;
  if (a.Is(TreeNode::kNumber)) return a.number == b.number;
  return std::ranges::equal(a.children, b.children, [budget](const auto& x, const auto& y) {
    return budget->SpendOnBytes(x.name.size()) && x.name == y.name &&
           AreEqual(*x.node, *y.node, budget);
  });
}

std::optional<std::pair<size_t, size_t>> FindEqualItems(const TreeNode& array, StepBudget* budget) {
  constexpr size_t kStepsPerItem = 8;
  std::unordered_multimap<size_t, size_t> index_by_hash;
  for (size_t i = 0; i < array.children.size() && budget->Spend(kStepsPerItem); ++i) {
    const TreeNode& item = *array.children[i].node;
    const size_t hash = HashOfNode(item, budget);
    for (auto [same, end] = index_by_hash.equal_range(hash); same != end; ++same) {
      if (AreEqual(item, *array.children[same->second].node, budget))
        return std::pair(same->second, i);
    }
    index_by_hash.emplace(hash, i);
  }
  return std::nullopt;
}

}  // namespace values
