// SPDX-License-Identifier: Apache-2.0

#include "base/values/properties_tree.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "base/values/expectations.h"
#include "base/values/scalars.h"

namespace values {
namespace {

// A property on its way down the tree.
struct Descent {
  const PropertyLine* property = nullptr;
  // What is left of the name: "db.hosts[0]", ".hosts[0]", "[0]", and then "".
  std::string_view rest;
  // The last step that was taken.
  std::string_view step;
  bool is_index = false;
};

class PropertyNester {
 public:
  PropertyNester(const Subschema& schema, StepBudget* budget, ValueTree* tree)
      : budget_(budget), tree_(tree), places_(schema, budget) {}

  std::optional<Mistake> AddDocument(const PropertyLines& properties) {
    std::vector<Descent> all;
    all.reserve(properties.size());
    for (const PropertyLine& property : properties) all.push_back({&property, property.name});
    TreeNode* const root = tree_->Add({});
    tree_->documents.push_back({root, properties[0].line});
    return FillCollection(all, places_.Known(places_.root()), 0, root);
  }

 private:
  // The longest name that the schema knows wins. An unknown name stays whole, unless the schema
  // expects parts in it.
  size_t StepLength(std::string_view name, const Expectation& place) {
    size_t first = name.size();
    for (size_t end = name.size(); end > 0; --end) {
      if (end < name.size() && name[end] != '.' && name[end] != '[') continue;
      if (!budget_->SpendOnBytes(end)) break;
      first = end;
      const auto found = place.named.find(name.substr(0, end));
      if (found == place.named.end()) continue;
      if (end == name.size()) return end;
      const Expectation& inner = places_.Known(found->second);
      if (inner.has_parts || inner.types == 0) return end;
    }
    return places_.Known(place.others).has_parts ? first : name.size();
  }

  void TakeStep(const Expectation& place, size_t depth, Descent* descent) {
    std::string_view& rest = descent->rest;
    const size_t bracket = rest.starts_with('[') ? rest.find(']') : rest.npos;
    if (bracket != rest.npos) {
      descent->step = rest.substr(1, bracket - 1);
      descent->is_index = bracket > 1 && descent->step.find_first_not_of("0123456789") == rest.npos;
      rest.remove_prefix(bracket + 1);
      return;
    }
    if (depth > 0 && rest.starts_with('.')) rest.remove_prefix(1);
    descent->step = rest.substr(0, StepLength(rest, place));
    descent->is_index = false;
    rest.remove_prefix(descent->step.size());
  }

  std::optional<Mistake> FillCollection(std::span<Descent> all, const Expectation& place,
                                        size_t depth, TreeNode* node) {
    if (depth == kTreeDepthMax) return NestedTooDeeply(all[0].property->line);
    for (Descent& descent : all) TakeStep(place, depth, &descent);
    if (!budget_->Spend(all.size())) return TooManySteps();
    const bool is_array = std::ranges::all_of(all, &Descent::is_index);
    node->kind = is_array ? TreeNode::kArray : TreeNode::kObject;
    // The shorter index is the smaller one.
    std::ranges::stable_sort(all, {}, [is_array](const Descent& descent) {
      return std::pair(is_array ? descent.step.size() : 0, descent.step);
    });
    while (!all.empty()) {
      const std::string_view step = all[0].step;
      const size_t line = all[0].property->line;
      size_t count = 1;
      while (count < all.size() && all[count].step == step) ++count;
      if (is_array && step != std::to_string(node->children.size())) {
        return Mistake{.line = line,
                       .reason = "lacks the item " + std::to_string(node->children.size())};
      }
      if (tree_->nodes.size() >= kTreeNodesMax) return TooManyNodes(line);
      TreeNode* const child = tree_->Add({});
      node->children.push_back({tree_->Keep(is_array ? "" : step), line, child});
      const auto found = place.named.find(step);
      Expectation* const inner = found == place.named.end() ? place.others : found->second;
      if (auto mistake = Fill(all.first(count), inner, depth + 1, child)) {
        mistake->path.insert(0, PointerStep(step));
        return mistake;
      }
      all = all.subspan(count);
    }
    return std::nullopt;
  }

  std::optional<Mistake> Fill(std::span<Descent> all, Expectation* place, size_t depth,
                              TreeNode* node) {
    const auto values = std::ranges::count(all, std::string_view(), &Descent::rest);
    if (values == 0) return FillCollection(all, places_.Known(place), depth, node);
    if (all.size() > 1) {
      return Mistake{.line = all.back().property->line,
                     .reason = values > 1 ? "is set twice" : "has both a value and parts"};
    }
    *node = PropertyScalar(all[0].property->value);
    return std::nullopt;
  }

  StepBudget* const budget_;
  ValueTree* const tree_;
  Expectations places_;
};

}  // namespace

std::optional<Mistake> NestProperties(const std::vector<PropertyLines>& documents,
                                      const Subschema& schema, StepBudget* budget,
                                      ValueTree* tree) {
  PropertyNester nester(schema, budget, tree);
  for (const PropertyLines& properties : documents) {
    if (auto mistake = nester.AddDocument(properties)) return mistake;
  }
  return std::nullopt;
}

}  // namespace values
