// SPDX-License-Identifier: Apache-2.0

#include "base/values/check.h"

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/values/bounds.h"
#include "base/values/encoding.h"
#include "base/values/json_reader.h"
#include "base/values/profiles.h"
#include "base/values/properties_tree.h"
#include "base/values/spring_binder.h"
#include "base/values/spring_yaml.h"
#include "base/values/validation.h"
#include "base/values/yaml_reader.h"

namespace values {
namespace {

// Fills `properties` or `tree`, by the language.
std::optional<Mistake> ReadValue(std::string_view value, Language language,
                                 std::vector<PropertyLines>* properties, ValueTree* tree) {
  if (value.size() > kCheckedBytesMax)
    return Mistake{.reason = "has more than the 4 MiB that can be checked"};
  const std::optional<std::string> text = DecodeText(value, language);
  if (!text.has_value()) return Mistake{.reason = "not valid UTF-16"};
  // A failed script often leaves an empty value. The Go and Java libraries refuse it too.
  if (text->find_first_not_of(" \t\r\n") == std::string::npos) return Mistake{.reason = "is empty"};
  if (language == Language::kJson) return ReadJsonTree(*text, tree);
  if (language == Language::kYaml) return ReadYamlTree(*text, tree);
  if (language == Language::kNone) return ReadJsonOrYamlTree(*text, tree);
  return ReadProperties(*text, properties);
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

std::optional<Mistake> ReadSpringFile(const SpringFile& file, StepBudget* budget,
                                      std::vector<SpringDocument>* documents) {
  ValueTree tree;
  std::vector<PropertyLines> properties;
  if (auto mistake = ReadValue(file.value, file.language, &properties, &tree)) return mistake;
  if (file.language == Language::kYaml) {
    if (auto mistake = CheckYamlAsSpring(DecodeText(file.value, file.language).value_or("")))
      return mistake;
  }
  for (PropertyLines& lines : properties) {
    if (!lines[0].follows_void_separator) documents->emplace_back();
    AddAsSpring(std::move(lines), &documents->back());
  }
  for (const TreeDocument& document : tree.documents) {
    if (auto mistake = FlattenAsSpring(document, budget, &documents->emplace_back()))
      return mistake;
  }
  return tree.unfit_for_schema;
}

// "a, b" and "a | b" name both profiles. Any other expression is a case of its own.
std::set<std::string> ProfilesOf(const SpringDocument& document) {
  if (document.condition.contains('(')) return {document.condition};
  std::set<std::string> profiles;
  for (const absl::string_view name : absl::StrSplit(document.condition, absl::ByAnyChar(",|")))
    profiles.emplace(absl::StripAsciiWhitespace(name));
  return profiles;
}

std::optional<Mistake> CheckChoiceOfProfiles(const SpringDocument& document,
                                             const std::string& profile) {
  for (const SpringSetting& setting : document.settings) {
    const std::string_view name = std::string_view(setting.name).substr(0, setting.name.find('['));
    if (name == "spring.profiles")
      return Mistake{.line = setting.line,
                     .reason = "has spring.profiles. Write spring.config.activate.on-profile"};
    const bool chooses = name == "spring.profiles.active" || name == "spring.profiles.default";
    const bool includes = name == "spring.profiles.include";
    if (((chooses || includes) && !profile.empty()) || (includes && !document.condition.empty()))
      return Mistake{.line = setting.line, .reason = "chooses profiles within a profile"};
  }
  return std::nullopt;
}

// The documents from `first_own` on are those of the checked file.
std::optional<Mistake> CheckEachRun(const std::vector<SpringDocument>& documents, size_t first_own,
                                    const std::string& profile, const CompiledSchema& schema,
                                    StepBudget* budget) {
  std::set<std::string> runs = {""};
  for (size_t i = first_own; i < documents.size(); ++i) {
    if (auto mistake = CheckChoiceOfProfiles(documents[i], profile)) return mistake;
    runs.merge(ProfilesOf(documents[i]));
  }
  // "!a" tells that there is a run with a.
  for (const std::string& run : std::set(runs)) {
    if (run.starts_with('!')) runs.insert(run.substr(1));
  }
  Expectations places(schema.subschemas[0], budget);
  for (const std::string& run : runs) {
    const auto is_active = [&](const std::string& name) {
      return name.empty() || name == run || name == profile ||
             (name == "default" && run.empty() && profile.empty()) ||
             (name.starts_with('!') && name.find('&') == name.npos && name.substr(1) != run &&
              name.substr(1) != profile);
    };
    std::vector<const SpringDocument*> active;
    for (const SpringDocument& document : documents) {
      if (!budget->Spend(8 + 4 * document.condition.size())) return TooManySteps();
      if (std::ranges::any_of(ProfilesOf(document), is_active)) active.push_back(&document);
    }
    ValueTree tree;
    if (auto mistake = BindAsSpring(active, &places, budget, &tree)) return mistake;
    if (auto mistake = ValidateDocument(tree.documents[0], schema, budget)) return mistake;
  }
  return std::nullopt;
}

std::optional<Mistake> WithShortPath(std::optional<Mistake> mistake) {
  if (mistake.has_value()) mistake->path = Abridged(mistake->path, 300);
  return mistake;
}

}  // namespace

std::optional<Mistake> CheckValue(std::string_view value, Language language, const Schema* schema) {
  if (language == Language::kNone && schema == nullptr) return std::nullopt;
  ValueTree tree;
  std::vector<PropertyLines> properties;
  std::optional<Mistake> mistake = ReadValue(value, language, &properties, &tree);
  if (mistake.has_value() || schema == nullptr) return mistake;
  StepBudget budget(value.size());
  mistake = NestProperties(std::exchange(properties, {}), schema->compiled().subschemas[0], &budget,
                           &tree);
  if (!mistake.has_value()) mistake = ValidateTree(tree, schema->compiled(), &budget);
  // To YAML, a file in TOML or of variables is one string.
  if (mistake.has_value() && language == Language::kNone && !tree.documents.empty() &&
      tree.documents[0].root->is_plain && value.contains('='))
    mistake->reason +=
        " (the key's name has no known ending, so the value was read as JSON or YAML)";
  return WithShortPath(mistake);
}

std::optional<Mistake> CheckAsSpring(const std::vector<SpringFile>& files, std::string_view profile,
                                     const Schema& schema) {
  size_t bytes = 0;
  for (const SpringFile& file : files) bytes += file.value.size();
  // Each profile is a run of its own, and a schema for all of Spring has thousands of names.
  StepBudget budget(50'000 + 10 * bytes);
  std::vector<SpringDocument> documents;
  size_t first_own = 0;
  for (const SpringFile& file : files) {
    first_own = documents.size();
    std::optional<Mistake> mistake = ReadSpringFile(file, &budget, &documents);
    if (mistake.has_value() && &file == &files.back()) return mistake;
    // A file that the last one overrides is checked separately, so its mistakes are ignored here.
    if (mistake.has_value()) documents.resize(first_own);
    size_t count = 0;
    for (const SpringDocument& document : documents) count += document.settings.size();
    if (count > kTreeNodesMax) return TooManyNodes(0);
  }
  for (size_t i = 0; i < first_own; ++i) {
    for (SpringSetting& setting : documents[i].settings) setting.line = 0;
  }
  return WithShortPath(
      CheckEachRun(documents, first_own, std::string(profile), schema.compiled(), &budget));
}

}  // namespace values
