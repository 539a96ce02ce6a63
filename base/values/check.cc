// SPDX-License-Identifier: Apache-2.0

#include "base/values/check.h"

#include <string>
#include <vector>

#include "base/values/bounds.h"
#include "base/values/encoding.h"
#include "base/values/json_reader.h"
#include "base/values/profiles.h"
#include "base/values/properties_tree.h"
#include "base/values/validation.h"
#include "base/values/yaml_reader.h"

namespace values {
namespace {

std::optional<Mistake> ReadTree(std::string_view value, Language language, const Schema* schema,
                                StepBudget* budget, ValueTree* tree) {
  const std::optional<std::string> text = DecodeText(value, language);
  if (!text.has_value()) return Mistake{.reason = "not valid UTF-16"};
  // That is what a failed script leaves, and the Go and Java libraries refuse it too.
  if (text->find_first_not_of(" \t\r\n") == std::string::npos) return Mistake{.reason = "is empty"};
  if (language == Language::kJson) return ReadJsonTree(*text, tree);
  if (language == Language::kYaml) return ReadYamlTree(*text, tree);
  if (language == Language::kNone) return ReadJsonOrYamlTree(*text, tree);
  std::vector<PropertyLines> documents;
  if (auto mistake = ReadProperties(*text, &documents)) return mistake;
  if (schema == nullptr) return std::nullopt;
  return NestProperties(documents, schema->compiled().outlines[0], budget, tree);
}

std::optional<Mistake> ValidateTree(const ValueTree& tree, const CompiledSchema& schema,
                                    StepBudget* budget) {
  if (tree.unfit_for_schema.has_value()) return tree.unfit_for_schema;
  if (tree.documents.empty()) {
    const TreeNode no_settings = {.kind = TreeNode::kObject};
    return ValidateDocument({&no_settings}, schema, budget);
  }
  const TreeNode& first = *tree.documents[0].root;
  const bool first_is_shared = !IsProfileDocument(first);
  for (TreeDocument document : tree.documents) {
    ValueTree scratch;
    if (first_is_shared && IsProfileDocument(*document.root)) {
      document.root = Overlay(first, *document.root, budget, &scratch);
    }
    if (auto mistake = ValidateDocument(document, schema, budget)) return mistake;
  }
  return std::nullopt;
}

}  // namespace

std::optional<Mistake> CheckValue(std::string_view value, Language language, const Schema* schema) {
  if (language == Language::kNone && schema == nullptr) return std::nullopt;
  if (value.size() > kCheckedBytesMax)
    return Mistake{.reason = "has more than the 4 MiB that can be checked"};
  StepBudget budget(value.size());
  ValueTree tree;
  std::optional<Mistake> mistake = ReadTree(value, language, schema, &budget, &tree);
  if (!mistake.has_value() && schema != nullptr)
    mistake = ValidateTree(tree, schema->compiled(), &budget);
  if (mistake.has_value()) mistake->path = Abridged(mistake->path, 300);
  return mistake;
}

}  // namespace values
