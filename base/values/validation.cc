// SPDX-License-Identifier: Apache-2.0

#include "base/values/validation.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "base/values/equality.h"
#include "base/values/string_formats.h"
#include "glog/logging.h"
#include "valijson/constraints/concrete_constraints.hpp"

namespace values {
namespace {

using valijson::Subschema;
using JsonTypes = valijson::constraints::TypeConstraint;

// Subschemas on the stack.
constexpr size_t kValidationDepthMax = 1000;

std::string NumberText(double number) {
  char text[32];
  const bool is_plain = std::abs(number) >= 1e-4 && std::abs(number) < 1e20;
  const auto format = is_plain ? std::chars_format::fixed : std::chars_format::general;
  return {text, std::to_chars(text, std::end(text), number, format).ptr};
}

// Null if the node has the type. Otherwise the type's name.
const char* MissedType(const TreeNode& node, JsonTypes::JsonType type) {
  switch (type) {
    case JsonTypes::kArray:
      return node.Is(TreeNode::kArray) ? nullptr : "an array";
    case JsonTypes::kBoolean:
      return node.Is(TreeNode::kBoolean) ? nullptr : "a boolean";
    case JsonTypes::kInteger:
      return node.IsInteger() ? nullptr : "an integer";
    case JsonTypes::kNull:
      return node.Is(TreeNode::kNull) ? nullptr : "null";
    case JsonTypes::kNumber:
      return node.Is(TreeNode::kNumber) ? nullptr : "a number";
    case JsonTypes::kObject:
      return node.Is(TreeNode::kObject) ? nullptr : "an object";
    case JsonTypes::kString:
      return node.Is(TreeNode::kString) ? nullptr : "a string";
    default:
      return nullptr;
  }
}

// What the visitors of one document share.
struct Validation {
  const CompiledSchema& schema;
  StepBudget& budget;
  size_t depth = 0;
  // Belongs to the last visit that has returned false.
  Mistake mistake;
  // How near that visit came to success. It picks the alternative that the author has meant.
  size_t progress = 0;
  // A value that can be neither accepted nor refused. `not` must not turn that into a success.
  std::optional<Mistake> undecided;
};

// Visits the constraints for one value. A constraint for another type is satisfied.
class ValueVisitor final : public valijson::constraints::ConstraintVisitor {
 public:
  // A visitor that `explains` fills in the mistake, which costs more than finding it.
  ValueVisitor(Validation* run, const TreeNode& node, size_t line, bool explains)
      : run_(*run), node_(node), line_(line), explains_(explains) {}

  bool Satisfies(const Subschema* schema) {
    // valijson stands in for an absent subschema with null, or with an empty one.
    if (schema == nullptr || !schema->hasTitle()) return true;
    if (run_.depth == kValidationDepthMax) run_.budget.SpendAll();
    if (!run_.budget.Spend(2)) return false;
    size_t index = 0;
    CHECK(absl::SimpleAtoi(schema->getTitle(), &index));
    Subschema::ApplyFunction visit_one = [this](const Subschema::Constraint& constraint) {
      return run_.budget.Spend(1) && IsKnown() && constraint.accept(*this);
    };
    ++run_.depth;
    const bool is_valid =
        SatisfiesOutline(run_.schema.outlines[index]) && schema->applyStrict(visit_one);
    --run_.depth;
    return is_valid;
  }

  // Any value.

  bool visit(const TypeConstraint& constraint) override {
    bool fits = false;
    std::string wanted;
    constraint.applyToNamedTypes([&](JsonTypes::JsonType type) {
      const char* const missed = MissedType(node_, type);
      fits = missed == nullptr;
      if (!fits && explains_) absl::StrAppend(&wanted, wanted.empty() ? "" : " or ", missed);
      return !fits;
    });
    if (fits) return true;
    const bool lacks_quotes = wanted == "a string" && !node_.text.empty();
    Fail("must be ", wanted, lacks_quotes ? ". Put it in quotes" : "",
         node_.text.starts_with("${") ? ", not a placeholder" : "");
    run_.progress = 0;
    return false;
  }

  bool visit(const AllOfConstraint& constraint) override {
    bool is_valid = true;
    constraint.applyToSubschemas(
        [&](unsigned, const Subschema* schema) { return is_valid = Satisfies(schema); });
    return is_valid;
  }

  bool visit(const AnyOfConstraint& constraint) override {
    return CountFits(constraint, node_, 1) == 1 || FailAlternatives(constraint);
  }

  bool visit(const OneOfConstraint& constraint) override {
    size_t fits = CountFits(constraint, node_, 2);
    if (fits == 0) return FailAlternatives(constraint);
    // `80` in properties shall satisfy "either an integer or a string".
    if (fits > 1 && node_.is_also_string) {
      const TreeNode typed = {.kind = node_.kind,
                              .truth = node_.truth,
                              .number = node_.number,
                              .integer = node_.integer};
      fits = CountFits(constraint, typed, 2);
    }
    return fits == 1 || Fail("fits more than one alternative of oneOf");
  }

  bool visit(const NotConstraint& constraint) override {
    return !Fits(node_, constraint.getSubschema()) || Fail("is ruled out by the schema's \"not\"");
  }

  bool visit(const ConditionalConstraint& constraint) override {
    return Satisfies(Fits(node_, constraint.getIfSubschema()) ? constraint.getThenSubschema()
                                                              : constraint.getElseSubschema());
  }

  bool visit(const ConstConstraint&) override { LOG(FATAL) << "const belongs to the outline"; }
  bool visit(const EnumConstraint&) override { LOG(FATAL) << "enum belongs to the outline"; }
  bool visit(const PolyConstraint&) override { LOG(FATAL) << "no keyword makes this constraint"; }

  // Numbers. NaN fails each comparison.

  bool visit(const MinimumConstraint& constraint) override {
    if (!node_.Is(TreeNode::kNumber)) return true;
    const double limit = constraint.getMinimum();
    if (constraint.getExclusiveMinimum())
      return node_.number > limit || Fail("must be more than ", NumberText(limit));
    return node_.number >= limit || Fail("must be at least ", NumberText(limit));
  }

  bool visit(const MaximumConstraint& constraint) override {
    if (!node_.Is(TreeNode::kNumber)) return true;
    const double limit = constraint.getMaximum();
    if (constraint.getExclusiveMaximum())
      return node_.number < limit || Fail("must be less than ", NumberText(limit));
    return node_.number <= limit || Fail("must be at most ", NumberText(limit));
  }

  bool visit(const MultipleOfIntConstraint& constraint) override {
    if (!node_.Is(TreeNode::kNumber)) return true;
    const int64_t divisor = constraint.getDivisor();
    const bool divides = node_.integer.has_value()
                             ? *node_.integer % divisor == 0
                             : std::fmod(node_.number, static_cast<double>(divisor)) == 0;
    return divides || Fail("must be a multiple of ", divisor);
  }

  bool visit(const MultipleOfDoubleConstraint& constraint) override {
    if (!node_.Is(TreeNode::kNumber)) return true;
    // Both numbers and their quotient are rounded, and yet 19.99 is a multiple of 0.01.
    const double times = std::abs(node_.number / constraint.getDivisor());
    return std::abs(times - std::round(times)) <=
               2 * std::numeric_limits<double>::epsilon() * times ||
           Fail("must be a multiple of ", NumberText(constraint.getDivisor()));
  }

  // Strings.

  bool visit(const MinLengthConstraint& constraint) override {
    return HasAtLeast(TreeNode::kString, constraint.getMinLength());
  }
  bool visit(const MaxLengthConstraint& constraint) override {
    return HasAtMost(TreeNode::kString, constraint.getMaxLength());
  }

  bool visit(const PatternConstraint& constraint) override {
    if (!node_.Is(TreeNode::kString)) return true;
    const std::string pattern = constraint.getPattern<std::allocator<char>>();
    return run_.schema.patterns.Matches(pattern, node_.text, &run_.budget) ||
           Fail("must match ", Shown(pattern));
  }

  bool visit(const FormatConstraint& constraint) override {
    if (!node_.Is(TreeNode::kString)) return true;
    if (!run_.budget.Spend(8 + node_.text.size())) return false;
    return FindStringFormat(constraint.getFormat())(node_.text) ||
           Fail("must have the format ", constraint.getFormat());
  }

  // Arrays.

  bool visit(const MinItemsConstraint& constraint) override {
    return HasAtLeast(TreeNode::kArray, constraint.getMinItems());
  }
  bool visit(const MaxItemsConstraint& constraint) override {
    return HasAtMost(TreeNode::kArray, constraint.getMaxItems());
  }

  bool visit(const SingularItemsConstraint& constraint) override {
    return !node_.Is(TreeNode::kArray) || ItemsSatisfy(0, constraint.getItemsSubschema());
  }

  bool visit(const LinearItemsConstraint& constraint) override {
    if (!node_.Is(TreeNode::kArray)) return true;
    bool is_valid = true;
    constraint.applyToItemSubschemas([&](unsigned index, const Subschema* schema) {
      if (index >= node_.children.size()) return false;
      return is_valid = ChildSatisfies(node_.children[index], schema);
    });
    return is_valid && ItemsSatisfy(constraint.getItemSubschemaCount(),
                                    constraint.getAdditionalItemsSubschema());
  }

  bool visit(const ContainsConstraint& constraint) override {
    if (!node_.Is(TreeNode::kArray)) return true;
    for (const TreeNode::Child& item : node_.children) {
      if (Fits(*item.node, constraint.getSubschema())) return true;
    }
    return Fail("lacks an item that fits the schema's \"contains\"");
  }

  bool visit(const UniqueItemsConstraint&) override {
    if (!node_.Is(TreeNode::kArray)) return true;
    const auto equal = FindEqualItems(node_, &run_.budget);
    return !equal.has_value() ||
           Fail("must have unique items, but ", equal->first, " and ", equal->second, " are equal");
  }

  // Objects.

  bool visit(const MinPropertiesConstraint& constraint) override {
    return HasAtLeast(TreeNode::kObject, constraint.getMinProperties());
  }
  bool visit(const MaxPropertiesConstraint& constraint) override {
    return HasAtMost(TreeNode::kObject, constraint.getMaxProperties());
  }

  bool visit(const RequiredConstraint& constraint) override {
    if (!node_.Is(TreeNode::kObject)) return true;
    bool is_valid = true;
    constraint.applyToRequiredProperties([&](std::string_view name) {
      return is_valid = Find(name) != nullptr || Fail("lacks the property ", Shown(name));
    });
    return is_valid;
  }

  bool visit(const PropertiesConstraint& constraint) override {
    if (!node_.Is(TreeNode::kObject)) return true;
    bool is_valid = true;
    std::vector<bool> is_described(node_.children.size());
    run_.budget.SpendOnBytes(is_described.size());
    const auto describe = [&](const TreeNode::Child& child, const Subschema* schema) {
      is_described[IndexOf(child)] = true;
      return is_valid = ChildSatisfies(child, schema);
    };
    constraint.applyToProperties([&](std::string_view name, const Subschema* schema) {
      const TreeNode::Child* const child = Find(name);
      return child == nullptr || describe(*child, schema);
    });
    constraint.applyToPatternProperties([&](std::string_view pattern, const Subschema* schema) {
      return is_valid && run_.budget.Spend(1) &&
             std::ranges::all_of(node_.children, [&](const TreeNode::Child& child) {
               return !run_.schema.patterns.Matches(pattern, child.name, &run_.budget) ||
                      describe(child, schema);
             });
    });
    return is_valid && std::ranges::all_of(node_.children, [&](const TreeNode::Child& child) {
             return is_described[IndexOf(child)] ||
                    ChildSatisfies(child, constraint.getAdditionalPropertiesSubschema());
           });
  }

  bool visit(const PropertyNamesConstraint& constraint) override {
    if (!node_.Is(TreeNode::kObject)) return true;
    for (const TreeNode::Child& child : node_.children) {
      run_.budget.SpendOnBytes(child.name.size());
      const TreeNode name = {.kind = TreeNode::kString, .text = std::string(child.name)};
      if (ChildSatisfies({child.name, child.line, &name}, constraint.getSubschema())) continue;
      if (explains_) run_.mistake.reason.insert(0, "its name ");
      return false;
    }
    return true;
  }

  bool visit(const DependenciesConstraint& constraint) override {
    bool is_valid = true;
    constraint.applyToPropertyDependencies([&](std::string_view name, const auto& needed) {
      return is_valid =
                 Find(name) == nullptr || std::ranges::all_of(needed, [&](std::string_view other) {
                   return Find(other) != nullptr || Fail("lacks the property ", Shown(other),
                                                         ", which ", Shown(name), " needs");
                 });
    });
    constraint.applyToSchemaDependencies([&](std::string_view name, const Subschema* schema) {
      return is_valid = is_valid && (Find(name) == nullptr || Satisfies(schema));
    });
    return is_valid;
  }

 private:
  static constexpr size_t kStepsPerMessage = 50;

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

  bool SatisfiesOutline(const Outline& outline) {
    if (outline.allows_nothing) return Fail("is not allowed");
    if (outline.target.has_value()) return Satisfies(&run_.schema.targets[*outline.target]);
    const auto is_equal = [this](const TreeNode* value) {
      return AreEqual(node_, *value, &run_.budget);
    };
    for (const Outline::Choice& choice : outline.choices) {
      if (IsKnown() && std::ranges::any_of(choice.values, is_equal)) continue;
      Fail(choice.reason);
      run_.progress = 1;
      return false;
    }
    return true;
  }

  bool Fits(const TreeNode& node, const Subschema* schema) {
    return ValueVisitor(&run_, node, line_, /*explains=*/false).Satisfies(schema);
  }

  template <typename Alternatives>
  size_t CountFits(const Alternatives& alternatives, const TreeNode& node, size_t enough) {
    size_t fits = 0;
    alternatives.applyToSubschemas([&](unsigned, const Subschema* schema) {
      if (Fits(node, schema)) ++fits;
      return fits < enough && !run_.budget.IsSpent();
    });
    return fits;
  }

  template <typename Alternatives>
  bool FailAlternatives(const Alternatives& alternatives) {
    if (!explains_) return false;
    Mistake nearest;
    size_t progress = 0;
    alternatives.applyToSubschemas([&](unsigned index, const Subschema* schema) {
      Satisfies(schema);
      const Mistake& mistake = run_.mistake;
      if (index == 0 || run_.progress > progress) {
        nearest = mistake;
        progress = run_.progress;
      } else if (run_.progress == progress && mistake.path == nearest.path &&
                 mistake.reason != nearest.reason) {
        nearest.reason = Abridged(nearest.reason + ", or " + mistake.reason, 200);
      }
      return !run_.budget.IsSpent();
    });
    run_.mistake = std::move(nearest);
    run_.progress = progress;
    return false;
  }

  size_t IndexOf(const TreeNode::Child& child) const {
    return static_cast<size_t>(&child - node_.children.data());
  }

  const TreeNode::Child* Find(std::string_view name) {
    run_.budget.SpendOnBytes(name.size());
    return node_.Find(name);
  }

  bool ChildSatisfies(const TreeNode::Child& child, const Subschema* schema) {
    if (!run_.budget.Spend(1)) return false;
    if (ValueVisitor(&run_, *child.node, child.line, explains_).Satisfies(schema)) return true;
    if (explains_ && run_.budget.Spend(kStepsPerMessage)) {
      run_.mistake.path.insert(
          0, PointerStep(node_.Is(TreeNode::kArray) ? std::to_string(IndexOf(child)) : child.name));
      // A property with the wrong constant usually tells that another alternative is meant.
      if (run_.progress != 1) run_.progress += 3;
    }
    return false;
  }

  bool ItemsSatisfy(size_t first, const Subschema* schema) {
    for (size_t i = first; i < node_.children.size(); ++i) {
      if (!ChildSatisfies(node_.children[i], schema)) return false;
    }
    return true;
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

  bool HasAtLeast(TreeNode::Kind kind, size_t count) {
    return !node_.Is(kind) || Size() >= count || Fail("must have at least ", count, Unit(count));
  }

  bool HasAtMost(TreeNode::Kind kind, size_t count) {
    return !node_.Is(kind) || Size() <= count || Fail("must have at most ", count, Unit(count));
  }

  Validation& run_;
  const TreeNode& node_;
  const size_t line_;
  const bool explains_;
};

}  // namespace

std::optional<Mistake> ValidateDocument(const TreeDocument& document, const CompiledSchema& schema,
                                        StepBudget* budget) {
  Validation run = {schema, *budget};
  const bool is_valid = ValueVisitor(&run, *document.root, document.line, /*explains=*/true)
                            .Satisfies(&schema.targets[0]);
  if (budget->IsSpent()) return run.undecided.value_or(TooManySteps());
  if (is_valid) return std::nullopt;
  return std::move(run.mistake);
}

}  // namespace values
