// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/exports/metadata.h"

#include <yaml.h>

#include <array>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/status.h"
#include "base/utf8.h"

namespace server::nacos {
namespace {

constexpr size_t kFieldsMax = 32;
constexpr std::array<std::pair<const char*, std::string Meta::*>, 4> kArchivedFields = {{
    {"type", &Meta::type},
    {"appName", &Meta::app_name},
    {"desc", &Meta::description},
    {"encryptedDataKey", &Meta::encrypted_data_key},
}};

// Follows the one shape that the file has. So aliases and deep nesting cost nothing: they end it.
// ParseYaml builds a tree, and its limits are too low for thousands of configurations.
class MetadataParser {
 public:
  explicit MetadataParser(std::string_view yaml) : is_ready_(yaml_parser_initialize(&parser_)) {
    const char* const bytes = yaml.empty() ? "" : yaml.data();
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const yaml_char_t*>(bytes),
                                 yaml.size());
  }
  ~MetadataParser() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }
  MetadataParser(const MetadataParser&) = delete;
  MetadataParser& operator=(const MetadataParser&) = delete;

  absl::StatusOr<MetaByPath> Parse(size_t entries_max) {
    if (!is_ready_) return absl::ResourceExhaustedError("out of memory");
    for (const auto type : {YAML_STREAM_START_EVENT, YAML_DOCUMENT_START_EVENT,
                            YAML_MAPPING_START_EVENT, YAML_SCALAR_EVENT}) {
      RETURN_IF_ERROR(Expect(type));
    }
    if (Text() != "metadata") return WrongShape();
    RETURN_IF_ERROR(Expect(YAML_SEQUENCE_START_EVENT));
    MetaByPath metadata;
    for (;;) {
      RETURN_IF_ERROR(Next());
      if (event_.type == YAML_SEQUENCE_END_EVENT) break;
      if (metadata.size() == entries_max) {
        return Problem(absl::StrCat("it lists more than ", entries_max, " configurations"));
      }
      RETURN_IF_ERROR(AddEntry(&metadata));
    }
    for (const auto type :
         {YAML_MAPPING_END_EVENT, YAML_DOCUMENT_END_EVENT, YAML_STREAM_END_EVENT}) {
      RETURN_IF_ERROR(Expect(type));
    }
    return metadata;
  }

 private:
  absl::Status AddEntry(MetaByPath* metadata) {
    if (event_.type != YAML_MAPPING_START_EVENT) return WrongShape();
    std::map<std::string, std::string> fields;
    for (;;) {
      RETURN_IF_ERROR(Next());
      if (event_.type == YAML_MAPPING_END_EVENT) break;
      if (event_.type != YAML_SCALAR_EVENT || fields.size() == kFieldsMax) return WrongShape();
      std::string name = Text();
      RETURN_IF_ERROR(Expect(YAML_SCALAR_EVENT));
      if (!fields.emplace(std::move(name), Text()).second) return Problem("a field is repeated");
    }
    for (const absl::Status& name : {CheckName("group", fields["group"], kGroupBytesMax),
                                     CheckName("dataId", fields["dataId"], kDataIdBytesMax)}) {
      // ReadArchive judges the characters, and names the file.
      if (IsMissingParameter(name)) return Problem(name.message());
    }
    const auto [entry, is_new] = metadata->try_emplace(fields["group"] + "/" + fields["dataId"]);
    if (!is_new) return Problem(base::Printable(entry->first) + " is listed twice");
    for (const auto& [name, field] : kArchivedFields)
      entry->second.*field = std::move(fields[name]);
    return absl::OkStatus();
  }

  absl::Status Next() {
    yaml_event_delete(&event_);
    if (yaml_parser_parse(&parser_, &event_) != 0) return absl::OkStatus();
    event_.start_mark = parser_.problem_mark;
    return Problem(absl::StrCat("not valid YAML: ", absl::NullSafeStringView(parser_.problem)));
  }

  absl::Status Expect(yaml_event_type_t type) {
    RETURN_IF_ERROR(Next());
    return event_.type == type ? absl::OkStatus() : WrongShape();
  }

  // Of the current scalar. Empty for a null.
  std::string Text() const {
    const auto& scalar = event_.data.scalar;
    std::string text(reinterpret_cast<const char*>(scalar.value), scalar.length);
    if (scalar.plain_implicit != 0 && (text == "null" || text == "~")) return "";
    // Nacos's YAML library writes a text with control characters in this way.
    const bool is_binary =
        scalar.tag != nullptr &&
        reinterpret_cast<const char*>(scalar.tag) == std::string_view("tag:yaml.org,2002:binary");
    std::string decoded;
    return is_binary && absl::Base64Unescape(text, &decoded) ? base::AsUtf8(decoded) : text;
  }

  absl::Status WrongShape() const {
    return Problem("it must have only `metadata`, a list of mappings of texts");
  }
  absl::Status Problem(absl::string_view cause) const {
    return absl::InvalidArgumentError(
        absl::StrCat(kMetadataFile, ":", event_.start_mark.line + 1, ": ", cause));
  }

  yaml_parser_t parser_ = {};
  yaml_event_t event_ = {};
  const bool is_ready_;
};

// JSON's quoting would not do: YAML has no surrogate pairs, and forbids more characters.
std::string YamlText(std::string_view text) {
  std::string quoted = "\"";
  while (!text.empty()) {
    base::Character next = base::FirstCharacter(text);
    if (next.length == 0) next = {.code_point = 0xfffd, .length = 1};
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
  return MetadataParser(yaml).Parse(entries_max);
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

}  // namespace server::nacos
