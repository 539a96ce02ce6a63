// SPDX-License-Identifier: Apache-2.0

#include "base/values/keywords.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "base/did_you_mean.h"
#include "base/values/string_formats.h"
#include "re2/re2.h"

namespace values {
namespace {

using Keyword = SchemaKeyword;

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
    {"$schema", Keyword::kDraft},
    {"$id", Keyword::kId},
    {"$defs", Keyword::kDefinitions},
    {"definitions", Keyword::kDefinitions},
    {"$ref", Keyword::kReference},
    {"type", Keyword::kType},
    {"enum", Keyword::kEnum},
    {"const", Keyword::kConst},
    {"minimum", Keyword::kNumber},
    {"maximum", Keyword::kNumber},
    {"exclusiveMinimum", Keyword::kNumber},
    {"exclusiveMaximum", Keyword::kNumber},
    {"multipleOf", Keyword::kDivisor},
    {"minLength", Keyword::kCount},
    {"maxLength", Keyword::kCount},
    {"pattern", Keyword::kPattern},
    {"format", Keyword::kFormat},
    {"items", Keyword::kItems, Keyword::kParts},
    {"additionalItems", Keyword::kSchema, Keyword::kParts},
    {"contains", Keyword::kSchema, Keyword::kParts},
    {"minItems", Keyword::kCount},
    {"maxItems", Keyword::kCount},
    {"uniqueItems", Keyword::kFlag},
    {"properties", Keyword::kProperties},
    {"patternProperties", Keyword::kPatternProperties, Keyword::kParts},
    {"additionalProperties", Keyword::kSchema, Keyword::kParts},
    {"propertyNames", Keyword::kSchema},
    {"required", Keyword::kNames},
    {"dependencies", Keyword::kDependencies, Keyword::kSameValue},
    {"minProperties", Keyword::kCount},
    {"maxProperties", Keyword::kCount},
    {"allOf", Keyword::kSchemas, Keyword::kSameValue},
    {"anyOf", Keyword::kSchemas, Keyword::kSameValue},
    {"oneOf", Keyword::kSchemas, Keyword::kSameValue},
    {"not", Keyword::kSchema, Keyword::kSameValue},
    {"if", Keyword::kSchema, Keyword::kSameValue},
    {"then", Keyword::kSchema, Keyword::kSameValue},
    {"else", Keyword::kSchema, Keyword::kSameValue},
};

// valijson cuts a text at a zero byte.
bool IsWholeText(const TreeNode* node) {
  return node->Is(TreeNode::kString) && node->text.find('\0') == std::string::npos;
}

bool IsTypeName(const TreeNode* node) {
  static const LazyRE2 kTypes = {"array|boolean|integer|null|number|object|string"};
  return node->Is(TreeNode::kString) && RE2::FullMatch(node->text, *kTypes);
}

bool IsArrayOf(const TreeNode& node, bool (*test)(const TreeNode*)) {
  return node.Is(TreeNode::kArray) &&
         std::ranges::all_of(node.children, test, &TreeNode::Child::node);
}

std::string ProblemOfMap(const TreeNode& map) {
  if (!map.Is(TreeNode::kObject)) return "must be an object";
  for (const TreeNode::Child& child : map.children) {
    if (child.name.find('\0') != std::string::npos) return "has a name with a zero byte";
    // valijson copies the path of names for each subschema below it.
    if (child.name.size() > 2000) return "has a name of more than 2000 bytes";
    if (child.node->Is(TreeNode::kArray) && !IsArrayOf(*child.node, IsWholeText)) {
      return "has an array that is no list of names";
    }
  }
  return "";
}

// Empty if there is none.
std::string ProblemOfValue(Keyword::Value wanted, const TreeNode& node) {
  static const LazyRE2 kDrafts = {R"(https?://json-schema\.org/draft-0[67]/schema#?)"};
  const bool is_number = node.Is(TreeNode::kNumber) && std::isfinite(node.number);
  switch (wanted) {
    case Keyword::kDraft:
      if (RE2::FullMatch(node.text, *kDrafts)) return "";
      return "only draft 7 is checked. Write http://json-schema.org/draft-07/schema#";
    case Keyword::kId:
    case Keyword::kReference:
    case Keyword::kPattern:
      return IsWholeText(&node) ? "" : "must be a string without zero bytes";
    case Keyword::kType:
      if (IsTypeName(&node) || (IsArrayOf(node, IsTypeName) && !node.children.empty())) return "";
      return R"(must be array, boolean, integer, "null", number, object, string, or a list)";
    case Keyword::kEnum:
    case Keyword::kSchemas:
      return node.Is(TreeNode::kArray) && !node.children.empty() ? ""
                                                                 : "must be an array with items";
    case Keyword::kNumber:
      return is_number ? "" : "must be a number";
    case Keyword::kDivisor:
      return is_number && node.number > 0 ? "" : "must be a number above 0";
    case Keyword::kCount:
      return node.IsInteger() && node.number >= 0 ? "" : "must be an integer of at least 0";
    case Keyword::kFlag:
      return node.Is(TreeNode::kBoolean) ? "" : "must be true or false";
    case Keyword::kFormat:
      if (IsWholeText(&node) && FindStringFormat(node.text) != nullptr) return "";
      return "only these formats are checked: " + StringFormatNames();
    case Keyword::kNames:
      return IsArrayOf(node, IsWholeText) ? "" : "must be an array of names";
    case Keyword::kDefinitions:
    case Keyword::kProperties:
    case Keyword::kPatternProperties:
    case Keyword::kDependencies:
      return ProblemOfMap(node);
    default:
      return "";
  }
}

// Draft 7 ignores these, although their author surely wants a check.
std::string ProblemOfPlace(const Keyword& keyword, const TreeNode& schema) {
  if (keyword.IsConstraint() && keyword.name != "$ref" && schema.Find("$ref") != nullptr) {
    return "has no effect beside $ref. Put the $ref into allOf";
  }
  if ((keyword.name == "then" || keyword.name == "else") && schema.Find("if") == nullptr) {
    return "has no effect without if";
  }
  if (keyword.name != "additionalItems") return "";
  const TreeNode::Child* const items = schema.Find("items");
  return items != nullptr && items->node->Is(TreeNode::kArray)
             ? ""
             : "has no effect unless items is an array";
}

}  // namespace

absl::StatusOr<SchemaKeyword> VetKeyword(const TreeNode& schema, const TreeNode::Child& property) {
  if (property.name.starts_with("x-")) return Keyword{property.name};
  const Keyword* const keyword = std::ranges::find(kKeywords, property.name, &Keyword::name);
  if (keyword == std::end(kKeywords)) {
    std::vector<std::string> names;
    for (const Keyword& known : kKeywords) names.emplace_back(known.name);
    return absl::InvalidArgumentError("is not a keyword that is checked" +
                                      base::DidYouMean(Abridged(property.name), names));
  }
  std::string problem = ProblemOfValue(keyword->value, *property.node);
  if (problem.empty()) problem = ProblemOfPlace(*keyword, schema);
  if (problem.empty()) return *keyword;
  return absl::InvalidArgumentError(problem);
}

}  // namespace values
