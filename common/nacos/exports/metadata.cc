// SPDX-License-Identifier: Apache-2.0

#include "common/nacos/exports/metadata.h"

#include <array>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/utf8.h"
#include "base/values/yaml_events.h"

namespace nacos {
namespace {

constexpr size_t kFieldsMax = 32;
constexpr std::array<std::pair<const char*, std::string Meta::*>, 4> kArchivedFields = {{
    {"type", &Meta::type},
    {"appName", &Meta::app_name},
    {"desc", &Meta::description},
    {"encryptedDataKey", &Meta::encrypted_data_key},
}};

using values::YamlEvent;

// Empty for a null.
std::string TextOfScalar(const YamlEvent& event) {
  std::string text(event.value);
  if (event.is_plain && event.tag.empty() && (text == "null" || text == "~")) return "";
  // Nacos's YAML library writes a text with control characters in this way.
  const bool is_binary = event.tag == "tag:yaml.org,2002:binary";
  std::string decoded;
  return is_binary && absl::Base64Unescape(text, &decoded) ? base::AsUtf8(decoded) : text;
}

// Accepts only the file's one shape, so an alias or deep nesting ends the parse at once. ParseYaml
// builds a tree, and its limits are too low for thousands of configurations.
struct MetadataParser {
  static constexpr char kWrongShape[] = "it must have only `metadata`, a list of mappings of texts";
  static constexpr std::array kFrame = {YamlEvent::kDocument, YamlEvent::kMapping,
                                        YamlEvent::kScalar,   YamlEvent::kSequence,
                                        YamlEvent::kEnd,      YamlEvent::kEnd};
  static constexpr size_t kInList = 4;

  // These two return the problem, or an empty text.
  std::string Take(const YamlEvent& event) {
    if (event.kind == YamlEvent::kOther) return "";
    if (!is_in_entry) {
      is_in_entry = position == kInList && event.kind == YamlEvent::kMapping;
      const bool fits = is_in_entry || (position < kFrame.size() && event.kind == kFrame[position]);
      if (!is_in_entry) ++position;
      return fits && (event.kind != YamlEvent::kScalar || event.value == "metadata") ? ""
                                                                                     : kWrongShape;
    }
    if (event.kind == YamlEvent::kEnd) return EndEntry();
    if (event.kind != YamlEvent::kScalar || texts.size() == 2 * kFieldsMax) return kWrongShape;
    texts.push_back(TextOfScalar(event));
    return "";
  }

  std::string EndEntry() {
    std::map<std::string, std::string> fields;
    for (size_t i = 0; i + 1 < texts.size(); i += 2) {
      if (!fields.emplace(texts[i], texts[i + 1]).second) return "a field is repeated";
    }
    texts.clear();
    is_in_entry = false;
    for (const absl::Status& name : {CheckName("group", fields["group"], kGroupBytesMax),
                                     CheckName("dataId", fields["dataId"], kDataIdBytesMax)}) {
      // ReadArchive judges the characters, and names the file.
      if (IsMissingParameter(name)) return std::string(name.message());
    }
    const auto [entry, is_new] = metadata.try_emplace(fields["group"] + "/" + fields["dataId"]);
    for (const auto& [name, field] : kArchivedFields) entry->second.*field = fields[name];
    return is_new ? "" : base::Printable(entry->first) + " is listed twice";
  }

  size_t position = 0;
  bool is_in_entry = false;
  std::vector<std::string> texts;
  MetaByPath metadata;
};

// JSON's quoting would not do: YAML has no surrogate pairs, and forbids more characters.
std::string YamlText(std::string_view bytes) {
  const std::string valid = base::AsUtf8(bytes);
  std::string quoted = "\"";
  for (std::string_view text = valid; !text.empty();) {
    const base::Character next = base::FirstCharacter(text);
    if (next.code_point == '"' || next.code_point == '\\') quoted += '\\';
    if (base::IsControl(next.code_point) || next.code_point >= 0xfeff) {
      absl::StrAppendFormat(&quoted, "\\U%08X", next.code_point);
    } else {
      quoted += text.substr(0, next.length);
    }
    text.remove_prefix(next.length);
  }
  return quoted + '"';
}

}  // namespace

absl::StatusOr<MetaByPath> ReadMetadata(std::string_view yaml, size_t entries_max) {
  MetadataParser parser;
  values::Mistake found = {.line = 1};
  const auto broken = values::ReadYamlEvents(yaml, [&](const YamlEvent& event) {
    found = {.line = event.line, .reason = parser.Take(event)};
    if (parser.metadata.size() > entries_max)
      found.reason = absl::StrCat("it lists more than ", entries_max, " configurations");
    return found.reason.empty();
  });
  if (parser.position == 0) found.reason = MetadataParser::kWrongShape;
  if (broken) found = {.line = broken->line, .reason = "not valid YAML: " + broken->reason};
  if (found.reason.empty()) return std::move(parser.metadata);
  return absl::InvalidArgumentError(
      absl::StrCat(kMetadataFile, ":", found.line, ": ", found.reason));
}

std::string WriteMetadata(const MetaByPath& metadata) {
  std::string yaml = metadata.empty() ? "metadata: []\n" : "metadata:\n";
  for (auto [path, meta] : metadata) {
    const size_t slash = path.find('/');
    absl::StrAppend(&yaml, "- group: ", YamlText(path.substr(0, slash)),
                    "\n  dataId: ", YamlText(path.substr(slash + 1)), "\n");
    // Nacos refuses an entry without a type.
    meta.type = meta.Type();
    for (const auto& [name, field] : kArchivedFields) {
      if (!(meta.*field).empty())
        absl::StrAppend(&yaml, "  ", name, ": ", YamlText(meta.*field), "\n");
    }
  }
  return yaml;
}

}  // namespace nacos
