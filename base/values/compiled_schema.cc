// SPDX-License-Identifier: Apache-2.0

#include "base/values/compiled_schema.h"

#include <algorithm>
#include <exception>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/percent.h"
#include "base/status.h"
#include "base/values/keywords.h"
#include "nlohmann/json.hpp"
#include "valijson/adapters/nlohmann_json_adapter.hpp"
#include "valijson/schema_parser.hpp"

namespace values {
namespace {

using Json = nlohmann::json;

constexpr size_t kSubschemasMax = 10'000;
constexpr size_t kInPlaceDepthMax = 100;

// A value in the text of the schema.
struct SchemaPlace {
  SchemaPlace Inner(const TreeNode::Child& child) const {
    const std::string step = node->Is(TreeNode::kArray)
                                 ? absl::StrCat("/", &child - node->children.data())
                                 : PointerStep(child.name);
    return {child.node, child.line, Abridged(path + step, 300)};
  }

  absl::Status Error(absl::string_view cause) const {
    return absl::InvalidArgumentError(
        absl::StrCat("line ", line, path.empty() ? "" : ", ", path, ": ", cause));
  }

  const TreeNode* node = nullptr;
  size_t line = 0;
  std::string path;
};

Json JsonOfScalar(const TreeNode& node) {
  if (node.Is(TreeNode::kString)) return node.text;
  if (node.Is(TreeNode::kBoolean)) return node.truth;
  if (node.integer.has_value()) return *node.integer;
  return node.Is(TreeNode::kNumber) ? Json(node.number) : Json();
}

void AddChoice(std::vector<const TreeNode*> values, Outline* outline) {
  constexpr size_t kListBytesMax = 160;
  std::string list;
  for (const TreeNode* value : values) {
    const bool has_parts = value->Is(TreeNode::kArray) || value->Is(TreeNode::kObject);
    outline->has_parts |= has_parts;
    if (list.size() > kListBytesMax) continue;
    const char* const collection =
        value->Is(TreeNode::kArray) ? "the schema's array" : "the schema's object";
    absl::StrAppend(&list, list.empty() ? "" : ", ",
                    has_parts ? collection : JsonOfScalar(*value).dump());
  }
  std::string reason =
      (values.size() == 1 ? "must be " : "must be one of ") + Abridged(list, kListBytesMax);
  outline->has_type = true;
  outline->choices.push_back({std::move(values), std::move(reason)});
}

Json AddNames(const TreeNode& array, Outline* outline) {
  Json names = Json::array();
  for (const TreeNode::Child& item : array.children) {
    names.push_back(item.node->text);
    outline->named.emplace_back(item.node->text, nullptr);
  }
  return names;
}

Json AddTypes(const TreeNode& value, Outline* outline) {
  Json types = Json::array();
  if (value.Is(TreeNode::kString)) types.push_back(value.text);
  for (const TreeNode::Child& item : value.children) types.push_back(item.node->text);
  outline->has_type = true;
  for (const Json& type : types) outline->has_parts |= type == "object" || type == "array";
  return types;
}

// Vets each subschema, notes its outline, and hands its constraints to valijson. That one never
// sees a $ref, since it follows a cycle of them until the stack overflows.
class SchemaCompiler {
 public:
  explicit SchemaCompiler(CompiledSchema* schema) : schema_(schema) {}

  absl::Status Compile() {
    const TreeDocument& document = schema_->source.documents[0];
    TargetAt({document.root, document.line});
    // Each target may add more.
    while (schema_->targets.size() < targets_.size()) {
      Target& target = targets_[schema_->targets.size()];
      Json constraints;
      ASSIGN_OR_RETURN(target.outline, AddSubschema(target.place, &constraints));
      valijson::SchemaParser(valijson::SchemaParser::kDraft7)
          .populateSchema(valijson::adapters::NlohmannJsonAdapter(constraints),
                          schema_->targets.emplace_back());
    }
    for (Outline& outline : schema_->outlines) {
      if (outline.target.has_value()) outline.in_place.push_back(targets_[*outline.target].outline);
    }
    for (const Target& target : targets_) {
      if (!Ends(target.outline, 0)) {
        return target.place.Error("$ref leads in a circle, or through more than 100 subschemas");
      }
    }
    return absl::OkStatus();
  }

 private:
  struct Target {
    SchemaPlace place;
    const Outline* outline = nullptr;
  };

  size_t TargetAt(const SchemaPlace& place) {
    const auto [found, is_new] = target_of_node_.emplace(place.node, targets_.size());
    if (is_new) targets_.push_back({place});
    return found->second;
  }

  // Recursion into a part of the value ends with the value. Recursion in place would not.
  bool Ends(const Outline* outline, size_t depth) {
    if (ending_.contains(outline)) return true;
    if (depth > kInPlaceDepthMax) return false;
    for (const Outline* inner : outline->in_place) {
      if (!Ends(inner, depth + 1)) return false;
    }
    ending_.insert(outline);
    return true;
  }

  absl::StatusOr<size_t> Resolve(const SchemaPlace& reference) {
    const std::string& text = reference.node->text;
    if (text == "#") return 0;
    if (!text.starts_with("#/"))
      return reference.Error("must point into this schema, as #/definitions/name does");
    SchemaPlace place = targets_[0].place;
    for (const absl::string_view step : absl::StrSplit(base::PercentDecoded(text.substr(2)), '/')) {
      const TreeNode& node = *place.node;
      const TreeNode::Child* child =
          node.Find(absl::StrReplaceAll(step, {{"~1", "/"}, {"~0", "~"}}));
      size_t index = 0;
      if (node.Is(TreeNode::kArray) && absl::SimpleAtoi(step, &index) &&
          index < node.children.size()) {
        child = &node.children[index];
      }
      if (child == nullptr) return reference.Error("the schema has no " + Abridged(text));
      place = place.Inner(*child);
    }
    return TargetAt(place);
  }

  absl::StatusOr<const Outline*> AddSubschema(const SchemaPlace& place, Json* constraints) {
    const TreeNode& node = *place.node;
    if (!node.Is(TreeNode::kObject) && !node.Is(TreeNode::kBoolean)) {
      return place.Error("a schema must be an object, true or false");
    }
    if (schema_->outlines.size() == kSubschemasMax)
      return place.Error("a schema may have at most 10000 subschemas");
    (*constraints)["title"] = std::to_string(schema_->outlines.size());
    Outline* const outline = &schema_->outlines.emplace_back();
    outline->allows_nothing = node.Is(TreeNode::kBoolean) && !node.truth;
    for (const TreeNode::Child& child : node.children) {
      const SchemaPlace inner = place.Inner(child);
      RETURN_IF_ERROR(CountCopy(inner));
      const absl::StatusOr<SchemaKeyword> keyword = VetKeyword(node, child);
      if (!keyword.ok()) return inner.Error(keyword.status().message());
      Json value;
      RETURN_IF_ERROR(AddKeyword(*keyword, inner, outline, &value));
      if (!value.is_null()) (*constraints)[std::string(child.name)] = std::move(value);
    }
    outline->has_parts |= !outline->named.empty() || !outline->others.empty();
    return outline;
  }

  // Aliases, and targets inside other targets, are compiled more than once.
  absl::Status CountCopy(const SchemaPlace& place) {
    constexpr size_t kBytesPerEntry = 32;
    copied_bytes_ += kBytesPerEntry + place.node->text.size();
    for (const TreeNode::Child& child : place.node->children) {
      copied_bytes_ += kBytesPerEntry + child.name.size() + child.node->text.size();
      if (!child.node->Is(TreeNode::kArray)) continue;
      for (const TreeNode::Child& item : child.node->children)
        copied_bytes_ += kBytesPerEntry + item.node->text.size();
    }
    if (copied_bytes_ <= kCheckedBytesMax) return absl::OkStatus();
    return place.Error("the schema repeats too much of itself. Move such parts to definitions");
  }

  // Leaves `json` null if valijson shall not see the keyword.
  absl::Status AddKeyword(const SchemaKeyword& keyword, const SchemaPlace& place, Outline* outline,
                          Json* json) {
    const TreeNode& value = *place.node;
    switch (keyword.value) {
      case SchemaKeyword::kAnnotation:
      case SchemaKeyword::kDraft:
        break;
      case SchemaKeyword::kId:
        // It would change what the references below it mean.
        if (outline == &schema_->outlines[0] || value.text.starts_with('#')) break;
        return place.Error("only the whole schema may have an address");
      case SchemaKeyword::kDefinitions:
        for (const TreeNode::Child& child : value.children) TargetAt(place.Inner(child));
        break;
      case SchemaKeyword::kReference: {
        ASSIGN_OR_RETURN(outline->target, Resolve(place));
        break;
      }
      case SchemaKeyword::kEnum: {
        std::vector<const TreeNode*> values(value.children.size());
        std::ranges::transform(value.children, values.begin(), &TreeNode::Child::node);
        AddChoice(std::move(values), outline);
        break;
      }
      case SchemaKeyword::kConst:
        AddChoice({&value}, outline);
        break;
      case SchemaKeyword::kType:
        *json = AddTypes(value, outline);
        break;
      case SchemaKeyword::kNames:
        *json = AddNames(value, outline);
        break;
      case SchemaKeyword::kCount:
        *json = static_cast<int64_t>(std::min<double>(value.number, INT32_MAX));
        break;
      case SchemaKeyword::kFlag:
        *json = value.truth;
        break;
      case SchemaKeyword::kNumber:
      case SchemaKeyword::kDivisor:
      case SchemaKeyword::kFormat:
        *json = JsonOfScalar(value);
        break;
      case SchemaKeyword::kPattern:
        *json = value.text;
        return AddPattern(value.text, place);
      case SchemaKeyword::kSchema:
        return AddInner(keyword, place, outline, json).status();
      case SchemaKeyword::kItems:
      case SchemaKeyword::kSchemas:
        if (!value.Is(TreeNode::kArray)) return AddInner(keyword, place, outline, json).status();
        *json = Json::array();
        for (const TreeNode::Child& item : value.children) {
          RETURN_IF_ERROR(
              AddInner(keyword, place.Inner(item), outline, &json->emplace_back()).status());
        }
        break;
      case SchemaKeyword::kProperties:
      case SchemaKeyword::kPatternProperties:
      case SchemaKeyword::kDependencies:
        for (const TreeNode::Child& child : value.children) {
          RETURN_IF_ERROR(AddEntry(keyword, child.name, place.Inner(child), outline,
                                   &(*json)[std::string(child.name)]));
        }
        break;
    }
    return absl::OkStatus();
  }

  absl::Status AddEntry(const SchemaKeyword& keyword, std::string_view name,
                        const SchemaPlace& place, Outline* outline, Json* json) {
    if (keyword.value == SchemaKeyword::kPatternProperties)
      RETURN_IF_ERROR(AddPattern(name, place));
    if (keyword.value == SchemaKeyword::kDependencies) {
      outline->named.emplace_back(name, nullptr);
      if (place.node->Is(TreeNode::kArray)) {
        *json = AddNames(*place.node, outline);
        return absl::OkStatus();
      }
    }
    ASSIGN_OR_RETURN(const Outline* const inner, AddInner(keyword, place, outline, json));
    if (keyword.value == SchemaKeyword::kProperties) outline->named.emplace_back(name, inner);
    return absl::OkStatus();
  }

  absl::StatusOr<const Outline*> AddInner(const SchemaKeyword& keyword, const SchemaPlace& place,
                                          Outline* outer, Json* json) {
    ASSIGN_OR_RETURN(const Outline* const inner, AddSubschema(place, json));
    if (keyword.subject == SchemaKeyword::kSameValue) outer->in_place.push_back(inner);
    if (keyword.subject == SchemaKeyword::kParts) outer->others.push_back(inner);
    return inner;
  }

  absl::Status AddPattern(std::string_view pattern, const SchemaPlace& place) {
    const absl::Status status = schema_->patterns.Add(std::string(pattern));
    return status.ok() ? status : place.Error(status.message());
  }

  CompiledSchema* const schema_;
  std::deque<Target> targets_;
  std::map<const TreeNode*, size_t> target_of_node_;
  std::set<const Outline*> ending_;
  size_t copied_bytes_ = 0;
};

}  // namespace

absl::Status CompileSource(CompiledSchema* schema) {
  try {
    return SchemaCompiler(schema).Compile();
  } catch (const std::exception& error) {
    return absl::InvalidArgumentError(Abridged(error.what(), 200));
  }
}

}  // namespace values
