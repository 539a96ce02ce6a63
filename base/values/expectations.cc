// SPDX-License-Identifier: Apache-2.0

#include "base/values/expectations.h"

#include <set>
#include <utility>

namespace values {

const Expectation& Expectations::Known(Expectation* place) {
  if (std::exchange(place->is_known, true)) return *place;
  // The price is high because it also bounds the memory of the places.
  constexpr size_t kStepsPerEntry = 100;
  place->others = &places_.emplace_back();
  std::set<const Subschema*> seen;
  for (std::vector<const Subschema*> left = std::move(place->subschemas); !left.empty();) {
    const Subschema& next = *left.back();
    left.pop_back();
    if (!seen.insert(&next).second) continue;
    if (!budget_->Spend(kStepsPerEntry * (1 + next.named.size() + next.others.size()))) break;
    left.insert(left.end(), next.in_place.begin(), next.in_place.end());
    Add(next, place);
  }
  place->has_items |= (place->types & kArrayType) != 0;
  place->has_parts |= (place->types & (kArrayType | kObjectType)) != 0;
  for (auto& [name, child] : place->named) {
    if (child->subschemas.empty()) child = place->others;
  }
  return *place;
}

void Expectations::Add(const Subschema& subschema, Expectation* place) {
  place->has_parts |= !subschema.named.empty() || !subschema.others.empty();
  place->is_described |= !subschema.rules.empty();
  place->types |= subschema.types;
  for (const Rule& rule : subschema.rules) {
    place->has_items |= rule.id == Keyword::kItems || rule.id == Keyword::kPrefixItems ||
                        rule.id == Keyword::kContains || rule.id == Keyword::kMinItems ||
                        rule.id == Keyword::kMaxItems || rule.id == Keyword::kUniqueItems;
    if (rule.id != Keyword::kEnum && rule.id != Keyword::kConst) continue;
    place->choices.push_back(&rule);
    budget_->Spend(rule.value->children.size() / 8);
    AnyChoice(rule, [place](const TreeNode* value) {
      place->types |= value->IsInteger() ? unsigned{kIntegerType} : TypesOf(*value);
      return false;
    });
  }
  for (const Subschema* other : subschema.others) place->others->subschemas.push_back(other);
  for (const auto& [name, inner] : subschema.named) {
    Expectation*& child = place->named[name];
    if (child == nullptr) child = &places_.emplace_back();
    if (inner != nullptr) child->subschemas.push_back(inner);
  }
}

}  // namespace values
