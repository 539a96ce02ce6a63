// SPDX-License-Identifier: Apache-2.0

#include "base/values/validation.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "base/values/equality.h"
#include "base/values/string_formats.h"
#include "nlohmann/json.hpp"

namespace values {
namespace {

// Subschemas on the stack.
constexpr size_t kValidationDepthMax = 1000;

std::string NumberText(double number) {
  char text[32];
  const bool is_plain = std::abs(number) >= 1e-4 && std::abs(number) < 1e20;
  const auto format = is_plain ? std::chars_format::fixed : std::chars_format::general;
  return {text, std::to_chars(text, std::end(text), number, format).ptr};
}

std::string ChoiceText(const TreeNode& node) {
  if (node.Is(TreeNode::kArray)) return "the schema's array";
  if (node.Is(TreeNode::kObject)) return "the schema's object";
  if (node.Is(TreeNode::kString)) return nlohmann::json(base::AsUtf8(node.text, 200)).dump();
  if (node.Is(TreeNode::kBoolean)) return node.truth ? "true" : "false";
  if (node.integer.has_value()) return std::to_string(*node.integer);
  return node.Is(TreeNode::kNumber) ? nlohmann::json(node.number).dump() : "null";
}

std::string ChoicesOf(const Rule& rule) {
  constexpr size_t kListBytesMax = 160;
  std::string list;
  AnyChoice(rule, [&](const TreeNode* value) {
    absl::StrAppend(&list, list.empty() ? "" : ", ", ChoiceText(*value));
    return list.size() > kListBytesMax;
  });
  const bool is_one = rule.id == Keyword::kConst || rule.value->children.size() == 1;
  return (is_one ? "" : "one of ") + Abridged(list, kListBytesMax);
}

bool IsMultiple(const TreeNode& node, const TreeNode& divisor) {
  if (divisor.IsInteger()) {
    if (!node.integer.has_value() || divisor.number >= 0x1p63)
      return std::fmod(node.number, divisor.number) == 0;
    return *node.integer % divisor.integer.value_or(static_cast<int64_t>(divisor.number)) == 0;
  }
  // Both numbers and their quotient are rounded, and yet 19.99 is a multiple of 0.01.
  const double times = std::abs(node.number / divisor.number);
  return std::abs(times - std::round(times)) <= 2 * std::numeric_limits<double>::epsilon() * times;
}

size_t CountOf(const Rule* rule, size_t if_absent = 0) {
  return rule == nullptr ? if_absent
                         : static_cast<size_t>(std::min<double>(rule->value->number, INT32_MAX));
}

// What the visits of one document share.
struct Validation {
  StepBudget& budget;
  // The resource of each subschema on the stack.
  std::vector<const Resource*> scopes;
  // How often a value was taken on trust, because it is not known.
  size_t unknowns = 0;
  // Belongs to the last visit that has returned false.
  Mistake mistake;
  // How near that visit came to success. It picks the alternative that the author has meant.
  size_t progress = 0;
  // A value that can be neither accepted nor refused. `not` must not turn that into a success.
  std::optional<Mistake> undecided;
};

// One flag for each child of a value.
using Flags = std::vector<bool>;

// Applies one subschema to one value. A rule for another type is satisfied.
class Visit {
 public:
  // A visit that `explains` fills in the mistake, which costs more than finding it.
  Visit(Validation* run, const Subschema& schema, const TreeNode& node, size_t line, bool explains)
      : run_(*run), schema_(schema), node_(node), line_(line), explains_(explains) {}

  // A success adds the children that it has evaluated to `evaluated`, unless that is null or empty.
  bool Run(Flags* evaluated = nullptr) {
    if (run_.scopes.size() == kValidationDepthMax) run_.budget.SpendAll();
    if (!run_.budget.Spend(1)) return false;
    if (schema_.allows_nothing) return Fail("is not allowed");
    if (node_.Is(TreeNode::kUnknown)) {
      ++run_.unknowns;
      return true;
    }
    const bool is_asked = evaluated != nullptr && !evaluated->empty();
    if (!node_.children.empty()) PrepareFlags(is_asked);
    run_.scopes.push_back(schema_.resource);
    const bool is_valid = std::ranges::all_of(schema_.rules, [this](const Rule& rule) {
      return run_.budget.Spend(1) && (rule.id <= Keyword::kDynamicRef || IsKnown()) && Apply(rule);
    });
    run_.scopes.pop_back();
    for (size_t i = 0; is_valid && is_asked && i < evaluated_.size(); ++i) {
      if (evaluated_[i]) (*evaluated)[i] = true;
    }
    return is_valid;
  }

 private:
  static constexpr size_t kStepsPerMessage = 50;

  void PrepareFlags(bool is_asked) {
    const size_t count = node_.children.size();
    const Keyword::Id rest =
        node_.Is(TreeNode::kArray) ? Keyword::kUnevaluatedItems : Keyword::kUnevaluatedProperties;
    if (is_asked || schema_.Find(rest) != nullptr) evaluated_.resize(count);
    if (schema_.Find(Keyword::kAdditionalProperties) != nullptr) described_.resize(count);
    run_.budget.Spend((evaluated_.size() + described_.size()) / 8);
  }

  bool Apply(const Rule& rule) {
    switch (rule.id) {
      case Keyword::kRef:
      case Keyword::kAllOf:
        return std::ranges::all_of(
            rule.parts, [this](const Rule::Part& part) { return Satisfies(*part.schema); });
      case Keyword::kDynamicRef:
        return Satisfies(DynamicTarget(rule));
      case Keyword::kConst:
      case Keyword::kEnum:
        return IsChoice(rule);
      case Keyword::kType:
        return HasType();
      case Keyword::kAnyOf:
        return CountFits(rule, node_, evaluated_.empty() ? 1 : SIZE_MAX) > 0 ||
               FailAlternatives(rule);
      case Keyword::kOneOf:
        return FitsOne(rule);
      case Keyword::kNot:
        return Decide(rule.schema(), nullptr) != true ||
               Fail("is ruled out by the schema's \"not\"");
      case Keyword::kIf: {
        const std::optional<bool> holds = Decide(rule.schema(), &evaluated_);
        const Rule* const branch =
            holds ? schema_.Find(*holds ? Keyword::kThen : Keyword::kElse) : nullptr;
        return branch == nullptr || Satisfies(branch->schema());
      }
      default:
        if (node_.Is(TreeNode::kObject)) return ApplyToObject(rule);
        if (node_.Is(TreeNode::kArray)) return ApplyToArray(rule);
        return (!node_.Is(TreeNode::kNumber) || ApplyToNumber(rule)) &&
               (!node_.Is(TreeNode::kString) || ApplyToString(rule));
    }
  }

  // NaN fails each comparison.
  bool ApplyToNumber(const Rule& rule) {
    const double limit = rule.value->number;
    switch (rule.id) {
      case Keyword::kMinimum:
        return node_.number >= limit || Fail("must be at least ", NumberText(limit));
      case Keyword::kExclusiveMinimum:
        return node_.number > limit || Fail("must be more than ", NumberText(limit));
      case Keyword::kMaximum:
        return node_.number <= limit || Fail("must be at most ", NumberText(limit));
      case Keyword::kExclusiveMaximum:
        return node_.number < limit || Fail("must be less than ", NumberText(limit));
      case Keyword::kMultipleOf:
        return IsMultiple(node_, *rule.value) || Fail("must be a multiple of ", NumberText(limit));
      default:
        return true;
    }
  }

  bool ApplyToString(const Rule& rule) {
    const std::string& text = rule.value->text;
    switch (rule.id) {
      case Keyword::kMinLength:
        return HasAtLeast(CountOf(&rule));
      case Keyword::kMaxLength:
        return HasAtMost(CountOf(&rule));
      case Keyword::kPattern:
        return (*rule.parts[0].pattern)(node_.text, &run_.budget) ||
               Fail("must match ", Shown(text));
      case Keyword::kFormat:
        return run_.budget.Spend(8 + node_.text.size()) &&
               (FindStringFormat(text)(node_.text) ||
                Fail("must have the format ", text,
                     text.ends_with("time") ? ", with a time zone" : ""));
      default:
        return true;
    }
  }

  bool ApplyToArray(const Rule& rule) {
    switch (rule.id) {
      case Keyword::kMinItems:
        return HasAtLeast(CountOf(&rule));
      case Keyword::kMaxItems:
        return HasAtMost(CountOf(&rule));
      case Keyword::kPrefixItems:
        prefix_items_ = std::min(rule.parts.size(), node_.children.size());
        for (size_t i = 0; i < prefix_items_; ++i) {
          if (!ChildSatisfies(i, *rule.parts[i].schema)) return false;
        }
        return true;
      case Keyword::kItems:
        return ChildrenSatisfy(rule.schema(), [this](size_t i) { return i >= prefix_items_; });
      case Keyword::kUnevaluatedItems:
        return ChildrenSatisfy(rule.schema(), [this](size_t i) { return !evaluated_[i]; });
      case Keyword::kContains:
        return Contains(rule);
      case Keyword::kUniqueItems: {
        const auto equal = FindEqualItems(node_, &run_.budget);
        return !equal.has_value() || Fail("must have unique items, but ", equal->first, " and ",
                                          equal->second, " are equal");
      }
      default:
        return true;
    }
  }

  bool ApplyToObject(const Rule& rule) {
    switch (rule.id) {
      case Keyword::kMinProperties:
        return HasAtLeast(CountOf(&rule));
      case Keyword::kMaxProperties:
        return HasAtMost(CountOf(&rule));
      case Keyword::kRequired:
        return HasAll(*rule.value, std::nullopt);
      case Keyword::kDependencies:
        return std::ranges::all_of(rule.parts, [&](const Rule::Part& part) {
          if (Find(node_, part.name) == nullptr) return true;
          return part.schema != nullptr ? Satisfies(*part.schema)
                                        : HasAll(*rule.value->Find(part.name)->node, part.name);
        });
      case Keyword::kProperties:
        return PropertiesSatisfy(rule);
      case Keyword::kPatternProperties:
        return std::ranges::all_of(rule.parts, [this](const Rule::Part& part) {
          const auto matches = [&](size_t i) {
            return (*part.pattern)(node_.children[i].name, &run_.budget);
          };
          return run_.budget.Spend(1) && ChildrenSatisfy(*part.schema, matches);
        });
      case Keyword::kAdditionalProperties:
        return ChildrenSatisfy(rule.schema(), [this](size_t i) { return !described_[i]; });
      case Keyword::kUnevaluatedProperties:
        return ChildrenSatisfy(rule.schema(), [this](size_t i) { return !evaluated_[i]; });
      case Keyword::kPropertyNames:
        return NamesSatisfy(rule.schema());
      default:
        return true;
    }
  }

  template <typename... Parts>
  bool Fail(const Parts&... reason) {
    if (!explains_) return false;
    run_.budget.Spend(kStepsPerMessage);
    run_.mistake = {.line = line_, .reason = absl::StrCat(reason...)};
    run_.progress = 2;
    return false;
  }

  std::string Shown(std::string_view text) const { return explains_ ? Abridged(text) : ""; }

  bool IsKnown() {
    if (!node_.Is(TreeNode::kTagged)) return true;
    run_.undecided = {
        .line = line_,
        .reason =
            "has a tag, so the schema cannot check it. Put a text that begins with ! in quotes"};
    run_.budget.SpendAll();
    return false;
  }

  bool Satisfies(const Subschema& schema) {
    return Visit(&run_, schema, node_, line_, explains_).Run(&evaluated_);
  }

  bool Fits(const TreeNode& node, const Subschema& schema, Flags* evaluated) {
    return Visit(&run_, schema, node, line_, /*explains=*/false).Run(evaluated);
  }

  // Empty if the answer depends on a value that is not known.
  std::optional<bool> Decide(const Subschema& schema, Flags* evaluated) {
    const size_t unknowns = run_.unknowns;
    if (!Fits(node_, schema, evaluated)) return false;
    return unknowns == run_.unknowns ? std::optional(true) : std::nullopt;
  }

  const Subschema& DynamicTarget(const Rule& rule) {
    run_.budget.Spend(run_.scopes.size());
    for (const Resource* scope : run_.scopes) {
      const auto found = scope->dynamic_anchors.find(rule.parts[0].name);
      if (found != scope->dynamic_anchors.end()) return *found->second;
    }
    return rule.schema();
  }

  bool IsChoice(const Rule& rule) {
    if (AnyChoice(rule,
                  [this](const TreeNode* value) { return AreEqual(node_, *value, &run_.budget); }))
      return true;
    if (explains_) Fail("must be ", ChoicesOf(rule));
    run_.progress = 1;
    return false;
  }

  bool HasType() {
    unsigned types = TypesOf(node_);
    // In draft 4, 1.0 is no integer.
    if (schema_.resource->draft == Draft::k4 && !node_.integer.has_value() &&
        std::abs(node_.number) < 0x1p63)
      types &= ~unsigned{kIntegerType};
    if ((types & schema_.types) != 0) return true;
    if (!explains_) return false;
    const bool lacks_quotes = schema_.types == kStringType && !node_.text.empty();
    Fail("must be ", NamesOfTypes(schema_.types), lacks_quotes ? ". Put it in quotes" : "",
         node_.text.starts_with("${") ? ", not a placeholder" : "");
    run_.progress = 0;
    return false;
  }

  size_t CountFits(const Rule& alternatives, const TreeNode& node, size_t enough) {
    size_t fits = 0;
    for (const Rule::Part& part : alternatives.parts) {
      if (Fits(node, *part.schema, &evaluated_)) ++fits;
      if (fits == enough || run_.budget.IsSpent()) break;
    }
    return fits;
  }

  bool FitsOne(const Rule& rule) {
    const size_t unknowns = run_.unknowns;
    size_t fits = CountFits(rule, node_, 2);
    if (fits == 0) return FailAlternatives(rule);
    // `80` in properties shall satisfy "either an integer or a string".
    if (fits > 1 && node_.is_also_string) {
      const TreeNode typed = {.kind = node_.kind,
                              .truth = node_.truth,
                              .number = node_.number,
                              .integer = node_.integer};
      fits = CountFits(rule, typed, 2);
    }
    return fits == 1 || unknowns != run_.unknowns ||
           Fail("fits more than one alternative of oneOf");
  }

  bool FailAlternatives(const Rule& alternatives) {
    if (!explains_) return false;
    Mistake nearest = {.line = line_, .reason = "is not allowed"};
    size_t progress = 0;
    for (size_t i = 0; i < alternatives.parts.size() && !run_.budget.IsSpent(); ++i) {
      Satisfies(*alternatives.parts[i].schema);
      const Mistake& mistake = run_.mistake;
      if (i == 0 || run_.progress > progress) {
        nearest = mistake;
        progress = run_.progress;
      } else if (run_.progress == progress && mistake.path == nearest.path &&
                 mistake.reason != nearest.reason) {
        nearest.reason = Abridged(nearest.reason + ", or " + mistake.reason, 200);
      }
    }
    run_.mistake = std::move(nearest);
    run_.progress = progress;
    return false;
  }

  bool Contains(const Rule& rule) {
    const size_t least = CountOf(schema_.Find(Keyword::kMinContains), 1);
    const size_t most = CountOf(schema_.Find(Keyword::kMaxContains), SIZE_MAX);
    const bool evaluates = !evaluated_.empty() && schema_.resource->draft >= Draft::k2020;
    size_t fits = 0;
    for (size_t i = 0; i < node_.children.size() && (fits < least || most != SIZE_MAX || evaluates);
         ++i) {
      if (!Fits(*node_.children[i].node, rule.schema(), nullptr)) continue;
      ++fits;
      if (evaluates) evaluated_[i] = true;
    }
    if (fits < least) return Fail("lacks an item that fits the schema's \"contains\"");
    return fits <= most || Fail("has too many items that fit the schema's \"contains\"");
  }

  const TreeNode::Child* Find(const TreeNode& object, std::string_view name) {
    run_.budget.SpendOnBytes(name.size());
    return object.Find(name);
  }

  bool HasAll(const TreeNode& names, std::optional<std::string_view> needed_by) {
    return std::ranges::all_of(names.children, [&](const TreeNode::Child& name) {
      return Find(node_, name.node->text) != nullptr ||
             Fail("lacks the property ", Shown(name.node->text),
                  needed_by ? ", which " + Shown(*needed_by) + " needs" : "");
    });
  }

  // Goes through the shorter of the two lists of names.
  bool PropertiesSatisfy(const Rule& rule) {
    const bool by_value = node_.children.size() < rule.parts.size();
    const TreeNode& few = by_value ? node_ : *rule.value;
    const TreeNode& many = by_value ? *rule.value : node_;
    for (size_t i = 0; i < few.children.size(); ++i) {
      const TreeNode::Child* const found = Find(many, few.children[i].name);
      if (found == nullptr) continue;
      const auto other = static_cast<size_t>(found - many.children.data());
      if (!ChildSatisfies(by_value ? i : other, *rule.parts[by_value ? other : i].schema))
        return false;
    }
    return true;
  }

  bool NamesSatisfy(const Subschema& schema) {
    for (size_t i = 0; i < node_.children.size(); ++i) {
      const TreeNode name = {.kind = TreeNode::kString,
                             .text = std::string(node_.children[i].name)};
      run_.budget.SpendOnBytes(name.text.size());
      if (Descend(i, name, schema)) continue;
      if (explains_) run_.mistake.reason.insert(0, "its name ");
      return false;
    }
    return true;
  }

  template <typename Test>
  bool ChildrenSatisfy(const Subschema& schema, Test is_meant) {
    for (size_t i = 0; i < node_.children.size(); ++i) {
      if (is_meant(i) && !ChildSatisfies(i, schema)) return false;
    }
    return true;
  }

  bool ChildSatisfies(size_t index, const Subschema& schema) {
    if (!evaluated_.empty()) evaluated_[index] = true;
    if (!described_.empty()) described_[index] = true;
    return Descend(index, *node_.children[index].node, schema);
  }

  bool Descend(size_t index, const TreeNode& node, const Subschema& schema) {
    const TreeNode::Child& child = node_.children[index];
    if (Visit(&run_, schema, node, child.line, explains_).Run()) return true;
    if (explains_ && run_.budget.Spend(kStepsPerMessage)) {
      // An unknown name without a value may be the rest of a password, after a comma or a line end.
      const bool is_empty = child.node->Is(TreeNode::kNull) ||
                            (child.node->Is(TreeNode::kString) && child.node->text.empty());
      const std::string_view name = is_empty && schema.allows_nothing ? "***" : child.name;
      run_.mistake.path.insert(
          0, PointerStep(node_.Is(TreeNode::kArray) ? std::to_string(index) : name));
      // A property with the wrong constant usually tells that another alternative is meant.
      if (run_.progress != 1) run_.progress += 3;
    }
    return false;
  }

  size_t Size() {
    if (!node_.Is(TreeNode::kString)) return node_.children.size();
    run_.budget.SpendOnBytes(node_.text.size());
    return base::CountCharacters(node_.text);
  }

  const char* Unit(size_t count) const {
    if (node_.Is(TreeNode::kString)) return count == 1 ? " character" : " characters";
    if (node_.Is(TreeNode::kArray)) return count == 1 ? " item" : " items";
    return count == 1 ? " property" : " properties";
  }

  bool HasAtLeast(size_t count) {
    return Size() >= count || Fail("must have at least ", count, Unit(count));
  }
  bool HasAtMost(size_t count) {
    return Size() <= count || Fail("must have at most ", count, Unit(count));
  }

  Validation& run_;
  const Subschema& schema_;
  const TreeNode& node_;
  const size_t line_;
  const bool explains_;
  // Both are empty unless a rule needs them. The second has only what this subschema names itself.
  Flags evaluated_;
  Flags described_;
  size_t prefix_items_ = 0;
};

}  // namespace

std::optional<Mistake> ValidateDocument(const TreeDocument& document, const CompiledSchema& schema,
                                        StepBudget* budget) {
  Validation run = {*budget};
  const bool is_valid =
      Visit(&run, schema.subschemas[0], *document.root, document.line, /*explains=*/true).Run();
  if (budget->IsSpent()) return run.undecided.value_or(TooManySteps());
  if (is_valid) return std::nullopt;
  return std::move(run.mistake);
}

}  // namespace values
