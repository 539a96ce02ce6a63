// SPDX-License-Identifier: Apache-2.0

#include "base/values/spring_binder.h"

#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/values/spring_placeholders.h"

namespace values {
namespace {

// A setting on its way down the tree.
struct Binding {
  const SpringSetting* setting = nullptr;
  size_t document = 0;
  // What is left of the name.
  std::string_view rest;
  // The last step that was taken, as the tree names it.
  std::string_view step;
};
using Bindings = std::span<Binding>;

// Takes "a" from "a.b", and "x.y" from "[x.y].b".
std::string_view TakeElement(std::string_view* rest) {
  const size_t bracket = rest->starts_with('[') ? rest->find(']') : rest->npos;
  size_t end = bracket == rest->npos ? std::min<size_t>(1, rest->size()) : bracket + 1;
  while (bracket == rest->npos && end < rest->size() && (*rest)[end] != '.' && (*rest)[end] != '[')
    ++end;
  const std::string_view element =
      bracket == rest->npos ? rest->substr(0, end) : rest->substr(1, bracket - 1);
  rest->remove_prefix(std::min(rest->find_first_not_of('.', end), rest->size()));
  return element;
}

bool BeginsWithIndex(std::string_view rest) {
  const std::string_view element = TakeElement(&rest);
  return !element.empty() && std::ranges::all_of(element, absl::ascii_isdigit);
}

bool IsJavaConstant(const TreeNode* choice) {
  return absl::ascii_isupper(choice->text[0]) &&
         std::ranges::none_of(choice->text, absl::ascii_islower);
}

bool IsJavaEnum(const Expectation& place) {
  return place.choices.size() == 1 && !AnyChoice(*place.choices[0], std::not_fn(IsJavaConstant));
}

bool TakesScalar(const Expectation& place) {
  return (place.types & (kStringType | kIntegerType | kNumberType | kBooleanType)) != 0;
}

bool NeedsObject(const Expectation& place) {
  return place.has_parts && !place.has_items && !TakesScalar(place);
}

class SpringBinder {
 public:
  SpringBinder(const std::vector<const SpringDocument*>* documents, Expectations* places,
               StepBudget* budget, ValueTree* tree)
      : placeholders_(documents, budget), places_(*places), budget_(*budget), tree_(*tree) {}

  // Requires: no element of `all` has an empty `rest`.
  std::optional<Mistake> BindParts(Bindings all, const Expectation& place, TreeNode::Kind kind,
                                   size_t depth, TreeNode* node) {
    const bool is_array = kind == TreeNode::kArray;
    node->kind = kind;
    for (Binding& one : all)
      one.step = is_array ? TakeElement(&one.rest) : TakeName(place, &one.rest);
    if (!budget_.Spend(4 * all.size())) return TooManySteps();
    // The shorter index is the smaller one. Of equal steps, the one that wins comes last.
    const auto order = [is_array](const Binding& one) {
      return std::tuple(is_array ? one.step.size() : 0, one.step, one.document, one.setting->line,
                        one.setting);
    };
    if (!std::ranges::is_sorted(all, {}, order)) std::ranges::sort(all, {}, order);
    while (!all.empty()) {
      const std::string_view step = all[0].step;
      size_t count = 1;
      while (count < all.size() && all[count].step == step) ++count;
      const size_t line = all[count - 1].setting->line;
      if (is_array && step != std::to_string(node->children.size()))
        return Mistake{.line = line,
                       .reason = "lacks the item " + std::to_string(node->children.size())};
      if (depth == kTreeDepthMax) return NestedTooDeeply(line);
      if (tree_.nodes.size() >= kTreeNodesMax) return TooManyNodes(line);
      TreeNode* const child = tree_.Add({});
      node->children.push_back({is_array ? "" : step, line, child});
      const auto named = place.named.find(step);
      const Expectation& inner =
          places_.Known(named == place.named.end() ? place.others : named->second);
      if (auto mistake = Bind(all.first(count), inner, depth + 1, child)) {
        mistake->path.insert(0, PointerStep(step));
        return mistake;
      }
      // Spring treats an empty text for an enum as an absent property.
      if (!is_array && child->Is(TreeNode::kString) && child->text.empty() && IsJavaEnum(inner))
        node->children.pop_back();
      all = all.subspan(count);
    }
    return std::nullopt;
  }

 private:
  // Of the schema's names that have the same relaxed form, the first counts.
  const std::map<std::string, std::string_view>& RelaxedNames(const Expectation& place) {
    const auto [names, is_new] = relaxed_.try_emplace(&place);
    if (is_new && budget_.Spend(8 * place.named.size())) {
      for (const auto& [name, inner] : place.named) names->second.emplace(RelaxedName(name), name);
    }
    return names->second;
  }

  // The longest name that the schema knows wins.
  std::string_view TakeName(const Expectation& place, std::string_view* rest) {
    const auto& names = RelaxedNames(place);
    std::optional<std::string_view> found;
    std::string relaxed;
    for (std::string_view left = *rest; !left.empty();) {
      const std::string_view element = TakeElement(&left);
      const bool is_exact = relaxed.empty() && place.named.contains(element);
      relaxed += RelaxedName(element);
      auto next = names.lower_bound(relaxed);
      if (next != names.end() && next->first == relaxed) {
        found = is_exact ? element : next->second;
        *rest = left;
        ++next;
      }
      relaxed += '.';
      if (next == names.end() || !next->first.starts_with(relaxed)) break;
    }
    return found ? *found : TakeKey(places_.Known(place.others), rest);
  }

  // The key of a map ends where its value has parts. Outside brackets, it loses other signs.
  std::string_view TakeKey(const Expectation& value, std::string_view* rest) {
    std::string key;
    do {
      if (!key.empty()) key += '.';
      const bool is_literal = rest->starts_with('[');
      for (const char c : TakeElement(rest)) {
        if (is_literal || absl::ascii_isalnum(c) || c == '-' || c == '_') key += c;
      }
    } while (!rest->empty() && (value.has_items ? !BeginsWithIndex(*rest) : !value.has_parts));
    return tree_.Keep(key);
  }

  std::optional<Mistake> Bind(Bindings all, const Expectation& place, size_t depth,
                              TreeNode* node) {
    const auto is_value = [](const Binding& one) { return one.rest.empty(); };
    const auto is_of_list = [](const Binding& one) {
      return one.rest.empty() || BeginsWithIndex(one.rest);
    };
    const bool is_list =
        (place.has_items || !place.has_parts) && std::ranges::all_of(all, is_of_list);
    // Objects merge, but a list comes from one document.
    while (is_list && place.has_items && all[0].document != all.back().document)
      all = all.subspan(1);
    const auto values = static_cast<size_t>(std::ranges::count_if(all, is_value));
    if (values != 0 && values != all.size())
      std::stable_partition(all.begin(), all.end(), is_value);
    if (values == 0 || (values < all.size() && place.has_parts && !is_list))
      return BindParts(all.subspan(values), place, is_list ? TreeNode::kArray : TreeNode::kObject,
                       depth, node);
    const Binding& last = all[values - 1];
    for (const Binding& other : all.first(values - 1)) {
      // Spring's choice between them depends on its version.
      if (other.document == last.document && other.setting->name != last.setting->name &&
          other.setting->text != last.setting->text && place.is_described)
        return Mistake{.line = last.setting->line,
                       .reason = "is set twice, in different spellings"};
    }
    return BindValue(*last.setting, place, node);
  }

  std::optional<Mistake> BindValue(const SpringSetting& setting, const Expectation& place,
                                   TreeNode* node) {
    std::string text;
    const SpringPlaceholders::Outcome outcome = placeholders_.Fill(setting.text, &text);
    if (budget_.IsSpent()) return TooManySteps();
    if (outcome == SpringPlaceholders::kEndless)
      return Mistake{.line = setting.line, .reason = "has placeholders that lead in a circle"};
    if (NeedsObject(place))
      return Mistake{
          .line = setting.line,
          .reason = text.empty() ? "is empty, which is no object for Spring" : "must be an object"};
    const bool needs_list = place.has_items && !TakesScalar(place);
    if (needs_list && !setting.text.empty() && NeedsObject(places_.Known(place.others)))
      return Mistake{.line = setting.line, .reason = "must be a list of objects"};
    if (outcome == SpringPlaceholders::kFromOutside) {
      if (placeholders_.NamesList(text) && place.is_described)
        return Mistake{.line = setting.line,
                       .reason = "has a placeholder for a list. Write that list as a,b"};
      *node = {.kind = TreeNode::kUnknown, .text = text};
    } else if (needs_list) {
      node->kind = TreeNode::kArray;
      if (text.empty()) return std::nullopt;
      for (const absl::string_view item : absl::StrSplit(text, ',')) {
        if (tree_.nodes.size() >= kTreeNodesMax) return TooManyNodes(setting.line);
        TreeNode scalar = Convert(std::string(absl::StripAsciiWhitespace(item)), setting.kind,
                                  places_.Known(place.others));
        node->children.push_back({"", setting.line, tree_.Add(std::move(scalar))});
      }
    } else {
      *node = Convert(text, setting.kind, place);
    }
    return std::nullopt;
  }

  // A choice in capitals stands for the constant of an enum, which Spring finds in any spelling.
  TreeNode Convert(const std::string& text, TreeNode::Kind kind, const Expectation& place) {
    TreeNode node = ConvertAsSpring(text, kind, place.types);
    if (node.kind != TreeNode::kString || place.choices.empty()) return node;
    // A number is the position of a constant.
    if (size_t at = 0; kind == TreeNode::kNumber && IsJavaEnum(place) &&
                       absl::SimpleAtoi(text, &at) && at < place.choices[0]->value->children.size())
      node.text = place.choices[0]->value->children[at].node->text;
    const std::string relaxed = RelaxedName(text);
    const auto take = [&](const TreeNode* choice) {
      const std::string& name = choice->text;
      const bool is_alias =
          (name == "ON" && relaxed == "true") || (name == "OFF" && relaxed == "false");
      if (name == text || is_alias || (IsJavaConstant(choice) && RelaxedName(name) == relaxed))
        node.text = name;
      return !budget_.SpendOnBytes(name.size()) || name == text;
    };
    for (const Rule* rule : place.choices) {
      if (AnyChoice(*rule, take)) break;
    }
    return node;
  }

  SpringPlaceholders placeholders_;
  Expectations& places_;
  StepBudget& budget_;
  ValueTree& tree_;
  std::map<const Expectation*, std::map<std::string, std::string_view>> relaxed_;
};

}  // namespace

std::optional<Mistake> BindAsSpring(const std::vector<const SpringDocument*>& documents,
                                    Expectations* places, StepBudget* budget, ValueTree* tree) {
  std::vector<Binding> all;
  for (size_t i = 0; i < documents.size(); ++i) {
    for (const SpringSetting& setting : documents[i]->settings) {
      if (!budget->SpendOnBytes(setting.name.size())) return TooManySteps();
      all.push_back({&setting, i, setting.name});
    }
  }
  TreeNode* const root = tree->Add({});
  tree->documents.push_back({root});
  return SpringBinder(&documents, places, budget, tree)
      .BindParts(all, places->Known(places->root()), TreeNode::kObject, 0, root);
}

}  // namespace values
