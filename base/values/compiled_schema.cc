// SPDX-License-Identifier: Apache-2.0

#include "base/values/compiled_schema.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/values/references.h"
#include "base/values/string_formats.h"

namespace values {
namespace {

constexpr size_t kSubschemasMax = 30'000;
constexpr size_t kInPlaceDepthMax = 100;
constexpr size_t kUncheckedMax = 100;

bool HasFlag(const TreeNode& node, std::string_view name) {
  return node.Find(name) != nullptr && node.Find(name)->node->truth;
}

// Empty if the keyword has an effect in this subschema.
std::string WhyIgnored(const Keyword& keyword, const TreeNode& value, const SchemaPlace& outer) {
  if (keyword.id > Keyword::kRef && outer.IsOnlyReference())
    return "has no effect beside $ref in this draft. Put the $ref into allOf";
  if (keyword.id >= Keyword::kThen) {
    const std::string needed = keyword.id <= Keyword::kElse ? "if" : "contains";
    return outer.node->Find(needed) == nullptr ? "has no effect without " + needed : "";
  }
  if (keyword.id == Keyword::kFormat) {
    if (outer.draft() == Draft::k2019 || outer.draft() == Draft::k2020)
      return "is only a note in this draft";
    if (FindStringFormat(value.text) == nullptr)
      return Abridged(value.text) + " is not a format that is checked";
  }
  if (keyword.name != "additionalItems") return "";
  const TreeNode::Child* const items = outer.node->Find("items");
  return items != nullptr && items->node->Is(TreeNode::kArray)
             ? ""
             : "has no effect unless items is an array";
}

bool IsBasicKeyword(const Keyword& keyword, const TreeNode::Child& child,
                    const SchemaPlace& outer) {
  const TreeNode& value = *child.node;
  const auto is_plain = [](std::string_view text) {
    return text.size() <= 2000 && text.find('\0') == text.npos;
  };
  if (&keyword != FindKeyword(child, Draft::k7)) return false;
  if (keyword.id > Keyword::kRef && outer.node->Find("$ref") != nullptr) return false;
  if (child.name == "$schema")
    return DraftOf(value.text) == Draft::k6 || DraftOf(value.text) == Draft::k7;
  if (child.name == "$id")
    return value.Is(TreeNode::kString) && (outer.path.empty() || value.text.starts_with('#'));
  if (keyword.id == Keyword::kRef) return value.text == "#" || value.text.starts_with("#/");
  if (keyword.id == Keyword::kPattern) return is_plain(value.text);
  if (keyword.shape == Keyword::kList || keyword.shape == Keyword::kSchemas)
    return child.name == "items" || !value.children.empty();
  if (keyword.shape != Keyword::kNames && keyword.shape != Keyword::kSchemaMap) return true;
  return std::ranges::all_of(value.children, [&](const TreeNode::Child& part) {
    return is_plain(part.name) && !part.node->text.contains('\0');
  });
}

// Compiles the subschemas that the root leads to, each once.
class SchemaCompiler {
 public:
  SchemaCompiler(CompiledSchema* schema, const Schema::Loader* load)
      : schema_(schema), references_(schema, load) {}

  absl::Status Compile(std::string_view text) {
    ASSIGN_OR_RETURN(const SchemaPlace root, references_.Open(text));
    SubschemaAt(root);
    // Filling a subschema may append more subschemas.
    for (size_t i = 0; i < places_.size(); ++i) {
      RETURN_IF_ERROR(Fill(places_[i], &schema_->subschemas[i]));
      for (const auto& [name, place] : std::exchange(references_.dynamic_anchors, {}))
        place.scope->resource->dynamic_anchors.emplace(name, SubschemaAt(place));
    }
    for (size_t i = 0; i < places_.size(); ++i) {
      if (!Ends(&schema_->subschemas[i], 0))
        return places_[i].Error("$ref leads in a circle, or through more than 100 subschemas");
    }
    return absl::OkStatus();
  }

 private:
  const Subschema* SubschemaAt(const SchemaPlace& place) {
    const Subschema*& known = by_node_[place.node];
    if (known == nullptr) {
      known = &schema_->subschemas.emplace_back();
      places_.push_back(references_.Enter(place));
    }
    return known;
  }

  // Returns false if references loop on the same value, so that validation would never end.
  // Recursion into a part of the value is safe, because the value is finite.
  bool Ends(const Subschema* subschema, size_t depth) {
    if (ending_.contains(subschema)) return true;
    if (depth > kInPlaceDepthMax) return false;
    for (const Subschema* inner : subschema->in_place) {
      if (!Ends(inner, depth + 1)) return false;
    }
    ending_.insert(subschema);
    return true;
  }

  // Only the first place of each kind is listed.
  bool IsNewKind(std::string_view name, const std::string& why) {
    return listed_.size() < kUncheckedMax && listed_.emplace(name, why).second;
  }

  absl::Status Fill(const SchemaPlace& place, Subschema* subschema) {
    const TreeNode& node = *place.node;
    if (!node.Is(TreeNode::kObject) && !node.Is(TreeNode::kBoolean))
      return place.Error("a schema must be an object, true or false");
    subschema->resource = place.scope->resource;
    subschema->allows_nothing = node.Is(TreeNode::kBoolean) && !node.truth;
    for (const TreeNode::Child& child : node.children) {
      const Keyword* const keyword = FindKeyword(child, place.draft());
      const std::string why = keyword == nullptr ? "" : WhyIgnored(*keyword, *child.node, place);
      if (keyword != nullptr && why.empty()) {
        schema_->is_basic = schema_->is_basic && IsBasicKeyword(*keyword, child, place);
        RETURN_IF_ERROR(AddRule(*keyword, place.Inner(child), subschema));
      } else if (IsNewKind(child.name, why)) {
        schema_->unchecked.push_back(
            place.Inner(child).Describe(why.empty() ? WhyUnknown(child) : why));
      }
    }
    // Draft 4 has flags for these.
    for (Rule& rule : subschema->rules) {
      if (rule.id == Keyword::kMinimum && HasFlag(node, "exclusiveMinimum"))
        rule.id = Keyword::kExclusiveMinimum;
      if (rule.id == Keyword::kMaximum && HasFlag(node, "exclusiveMaximum"))
        rule.id = Keyword::kExclusiveMaximum;
    }
    std::ranges::stable_sort(subschema->rules, {}, &Rule::id);
    return absl::OkStatus();
  }

  absl::Status AddRule(const Keyword& keyword, const SchemaPlace& place, Subschema* outer) {
    const TreeNode& value = *place.node;
    if (const std::string problem = ProblemOfValue(keyword.shape, value); !problem.empty())
      return place.Error(problem);
    if (schema_->is_basic && keyword.id == Keyword::kNote && keyword.shape == Keyword::kSchemaMap) {
      for (const TreeNode::Child& child : value.children) SubschemaAt(place.Inner(child));
    }
    if (keyword.id == Keyword::kNote || (keyword.shape == Keyword::kFlag && !value.truth) ||
        (keyword.shape == Keyword::kSchemaMap && value.children.empty())) {
      return absl::OkStatus();
    }
    Rule& rule = outer->rules.emplace_back(Rule{keyword.id, &value});
    if (keyword.id == Keyword::kType) outer->types = TypesNamedBy(value);
    if (keyword.id == Keyword::kRequired) AddNames(value, outer);
    if (keyword.id == Keyword::kPattern)
      return AddPattern(value.text, place, &rule.parts.emplace_back());
    if (keyword.id <= Keyword::kDynamicRef) RETURN_IF_ERROR(AddReference(keyword, place, &rule));
    if (keyword.shape == Keyword::kSchema) RETURN_IF_ERROR(AddPart("", place, &rule, outer));
    if (keyword.shape > Keyword::kSchema) {
      for (const TreeNode::Child& child : value.children)
        RETURN_IF_ERROR(AddPart(child.name, place.Inner(child), &rule, outer));
    }
    for (const Rule::Part& part : rule.parts) {
      if (part.schema == nullptr || keyword.subject == Keyword::kNothing) continue;
      (keyword.subject == Keyword::kParts ? outer->others : outer->in_place).push_back(part.schema);
    }
    return absl::OkStatus();
  }

  // A dynamic reference is a plain one, unless its first target has the anchor too.
  absl::Status AddReference(const Keyword& keyword, const SchemaPlace& place, Rule* rule) {
    ASSIGN_OR_RETURN(const SchemaPlace target, references_.Resolve(place));
    rule->parts.push_back({"", SubschemaAt(target)});
    const TreeNode::Child* const anchor = target.node->Find("$dynamicAnchor");
    if (keyword.name == "$dynamicRef" && anchor != nullptr &&
        place.node->text.ends_with("#" + anchor->node->text)) {
      rule->parts[0].name = anchor->node->text;
    } else if (keyword.name != "$recursiveRef" || !HasFlag(*target.node, "$recursiveAnchor")) {
      rule->id = Keyword::kRef;
    }
    return absl::OkStatus();
  }

  absl::Status AddPart(std::string_view name, const SchemaPlace& place, Rule* rule,
                       Subschema* outer) {
    if (places_.size() >= kSubschemasMax)
      return place.Error("a schema may have at most 30000 subschemas");
    Rule::Part& part = rule->parts.emplace_back(Rule::Part{name});
    if (rule->id == Keyword::kDependencies) {
      outer->named.emplace_back(name, nullptr);
      if (ProblemOfValue(Keyword::kNames, *place.node).empty()) {
        AddNames(*place.node, outer);
        return absl::OkStatus();
      }
    }
    part.schema = SubschemaAt(place);
    if (rule->id == Keyword::kProperties) outer->named.emplace_back(name, part.schema);
    return rule->id == Keyword::kPatternProperties ? AddPattern(name, place, &part)
                                                   : absl::OkStatus();
  }

  static void AddNames(const TreeNode& array, Subschema* outer) {
    for (const TreeNode::Child& item : array.children)
      outer->named.emplace_back(item.node->text, nullptr);
  }

  absl::Status AddPattern(std::string_view source, const SchemaPlace& place, Rule::Part* part) {
    const absl::StatusOr<const Pattern*> pattern = schema_->patterns.Add(std::string(source));
    if (!pattern.ok()) return place.Error(pattern.status().message());
    part->pattern = *pattern;
    return absl::OkStatus();
  }

  CompiledSchema* const schema_;
  References references_;
  // The source location of each element of schema_->subschemas.
  std::deque<SchemaPlace> places_;
  std::map<const TreeNode*, const Subschema*> by_node_;
  std::set<const Subschema*> ending_;
  std::set<std::pair<std::string_view, std::string>> listed_;
};

}  // namespace

absl::Status CompileText(std::string_view text, const Schema::Loader& load,
                         CompiledSchema* schema) {
  return SchemaCompiler(schema, &load).Compile(text);
}

}  // namespace values
