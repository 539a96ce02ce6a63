// SPDX-License-Identifier: Apache-2.0

#include "base/values/keywords.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "base/did_you_mean.h"
#include "re2/re2.h"

namespace values {
namespace {

using K = Keyword;

constexpr Keyword kKeywords[] = {
    {"$comment"},
    {"default"},
    {"deprecated"},
    {"description"},
    {"examples"},
    {"markdownDescription"},
    {"readOnly"},
    {"title"},
    {"writeOnly"},
    {"$schema"},
    {"id", K::kNote, K::kAnything, K::kNothing, Draft::k4, Draft::k4},
    {"$id", K::kNote, K::kAnything, K::kNothing, Draft::k6},
    {"$anchor", K::kNote, K::kText, K::kNothing, Draft::k2019},
    {"$recursiveAnchor", K::kNote, K::kFlag, K::kNothing, Draft::k2019, Draft::k2019},
    {"$dynamicAnchor", K::kNote, K::kText, K::kNothing, Draft::k2020},
    {"$vocabulary", K::kNote, K::kAnything, K::kNothing, Draft::k2019},
    {"$defs", K::kNote, K::kSchemaMap},
    {"definitions", K::kNote, K::kSchemaMap},
    {"$ref", K::kRef, K::kText, K::kSameValue},
    {"$recursiveRef", K::kDynamicRef, K::kText, K::kSameValue, Draft::k2019, Draft::k2019},
    {"$dynamicRef", K::kDynamicRef, K::kText, K::kSameValue, Draft::k2020},
    {"type", K::kType, K::kTypes},
    {"enum", K::kEnum, K::kList},
    {"const", K::kConst, K::kAnything, K::kNothing, Draft::k6},
    {"minimum", K::kMinimum, K::kNumber},
    {"maximum", K::kMaximum, K::kNumber},
    {"exclusiveMinimum", K::kExclusiveMinimum, K::kNumber, K::kNothing, Draft::k6},
    {"exclusiveMaximum", K::kExclusiveMaximum, K::kNumber, K::kNothing, Draft::k6},
    {"exclusiveMinimum", K::kNote, K::kFlag, K::kNothing, Draft::k4, Draft::k4},
    {"exclusiveMaximum", K::kNote, K::kFlag, K::kNothing, Draft::k4, Draft::k4},
    {"multipleOf", K::kMultipleOf, K::kDivisor},
    {"minLength", K::kMinLength, K::kCount},
    {"maxLength", K::kMaxLength, K::kCount},
    {"pattern", K::kPattern, K::kText},
    {"format", K::kFormat, K::kText},
    {"items", K::kItems, K::kSchema, K::kParts},
    {"items", K::kPrefixItems, K::kSchemas, K::kParts, Draft::k4, Draft::k2019},
    {"prefixItems", K::kPrefixItems, K::kSchemas, K::kParts, Draft::k2020},
    {"additionalItems", K::kItems, K::kSchema, K::kParts, Draft::k4, Draft::k2019},
    {"unevaluatedItems", K::kUnevaluatedItems, K::kSchema, K::kParts, Draft::k2019},
    {"contains", K::kContains, K::kSchema, K::kParts, Draft::k6},
    {"minContains", K::kMinContains, K::kCount, K::kNothing, Draft::k2019},
    {"maxContains", K::kMaxContains, K::kCount, K::kNothing, Draft::k2019},
    {"minItems", K::kMinItems, K::kCount},
    {"maxItems", K::kMaxItems, K::kCount},
    {"uniqueItems", K::kUniqueItems, K::kFlag},
    {"properties", K::kProperties, K::kSchemaMap},
    {"patternProperties", K::kPatternProperties, K::kSchemaMap, K::kParts},
    {"additionalProperties", K::kAdditionalProperties, K::kSchema, K::kParts},
    {"unevaluatedProperties", K::kUnevaluatedProperties, K::kSchema, K::kParts, Draft::k2019},
    {"propertyNames", K::kPropertyNames, K::kSchema, K::kNothing, Draft::k6},
    {"required", K::kRequired, K::kNames},
    {"dependencies", K::kDependencies, K::kSchemaMap, K::kSameValue, Draft::k4, Draft::k7},
    {"dependentRequired", K::kDependencies, K::kSchemaMap, K::kSameValue, Draft::k2019},
    {"dependentSchemas", K::kDependencies, K::kSchemaMap, K::kSameValue, Draft::k2019},
    {"minProperties", K::kMinProperties, K::kCount},
    {"maxProperties", K::kMaxProperties, K::kCount},
    {"allOf", K::kAllOf, K::kSchemas, K::kSameValue},
    {"anyOf", K::kAnyOf, K::kSchemas, K::kSameValue},
    {"oneOf", K::kOneOf, K::kSchemas, K::kSameValue},
    {"not", K::kNot, K::kSchema, K::kSameValue},
    // Draft 7 has added these, but stored schemas of draft 6 rely on them.
    {"if", K::kIf, K::kSchema, K::kSameValue, Draft::k6},
    {"then", K::kThen, K::kSchema, K::kSameValue, Draft::k6},
    {"else", K::kElse, K::kSchema, K::kSameValue, Draft::k6},
};

// In the order of their bits.
constexpr std::string_view kTypeNames[] = {"an array", "a boolean", "an integer", "null",
                                           "a number", "an object", "a string"};

unsigned TypeNamedBy(const TreeNode& node) {
  for (size_t bit = 0; bit < std::size(kTypeNames) && node.Is(TreeNode::kString); ++bit) {
    if (node.text == kTypeNames[bit].substr(kTypeNames[bit].find(' ') + 1)) return 1U << bit;
  }
  return 0;
}

}  // namespace

std::optional<Draft> DraftOf(const std::string& address) {
  static const LazyRE2 kAddress = {R"(https?://json-schema\.org/(?:draft[-/](.+)/)?schema#?)"};
  constexpr std::string_view kVersions[] = {"04", "06", "07", "2019-09", "2020-12", ""};
  std::string version;
  if (!RE2::FullMatch(address, *kAddress, &version)) return std::nullopt;
  const auto* const found = std::ranges::find(kVersions, version);
  if (found == std::end(kVersions)) return std::nullopt;
  return static_cast<Draft>(found - kVersions);
}

const Keyword* FindKeyword(const TreeNode::Child& property, Draft draft) {
  if (property.name.starts_with("x-")) return &kKeywords[0];
  const Keyword* found = nullptr;
  for (const Keyword& one : kKeywords) {
    if (one.name != property.name) continue;
    if (draft != Draft::kAny && (draft < one.first || draft > one.last)) continue;
    if (found == nullptr || ProblemOfValue(one.shape, *property.node).empty()) found = &one;
  }
  return found;
}

std::string WhyUnknown(const TreeNode::Child& property) {
  if (FindKeyword(property, Draft::kAny) != nullptr) return "is a keyword of another draft";
  std::vector<std::string> names;
  for (const Keyword& known : kKeywords) names.emplace_back(known.name);
  return "is not a keyword that is checked" + base::DidYouMean(Abridged(property.name), names);
}

std::string ProblemOfValue(Keyword::Shape shape, const TreeNode& value) {
  const bool is_number = value.Is(TreeNode::kNumber) && std::isfinite(value.number);
  const auto is_text = [](const TreeNode::Child& item) { return item.node->Is(TreeNode::kString); };
  switch (shape) {
    case K::kText:
      return value.Is(TreeNode::kString) ? "" : "must be a string";
    case K::kTypes:
      if (TypesNamedBy(value) != 0) return "";
      return R"(must be array, boolean, integer, "null", number, object, string, or a list)";
    case K::kList:
    case K::kSchemas:
      return value.Is(TreeNode::kArray) ? "" : "must be an array";
    case K::kNumber:
      return is_number ? "" : "must be a number";
    case K::kDivisor:
      return is_number && value.number > 0 ? "" : "must be a number above 0";
    case K::kCount:
      return value.IsInteger() && value.number >= 0 ? "" : "must be an integer of at least 0";
    case K::kFlag:
      return value.Is(TreeNode::kBoolean) ? "" : "must be true or false";
    case K::kNames:
      if (value.Is(TreeNode::kArray) && std::ranges::all_of(value.children, is_text)) return "";
      return "must be an array of names";
    case K::kSchemaMap:
      return value.Is(TreeNode::kObject) ? "" : "must be an object";
    default:
      return "";
  }
}

unsigned TypesNamedBy(const TreeNode& value) {
  if (!value.Is(TreeNode::kArray)) return TypeNamedBy(value);
  unsigned types = 0;
  for (const TreeNode::Child& item : value.children) {
    if (TypeNamedBy(*item.node) == 0) return 0;
    types |= TypeNamedBy(*item.node);
  }
  return types;
}

unsigned TypesOf(const TreeNode& node) {
  constexpr unsigned kOfKind[TreeNode::kUnknown + 1] = {kNullType,   kBooleanType, kNumberType,
                                                        kStringType, kArrayType,   kObjectType};
  unsigned types = kOfKind[node.kind];
  if (node.IsInteger()) types |= kIntegerType;
  if (node.is_also_string) types |= kStringType;
  return types;
}

std::string NamesOfTypes(unsigned types) {
  std::string names;
  for (size_t bit = 0; bit < std::size(kTypeNames); ++bit) {
    if ((types >> bit & 1) != 0) names.append(names.empty() ? "" : " or ").append(kTypeNames[bit]);
  }
  return names;
}

}  // namespace values
