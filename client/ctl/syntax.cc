// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/syntax.h"

#include <yaml.h>

#include <algorithm>
#include <set>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "nlohmann/json.hpp"

namespace client {
namespace {

// libyaml needs quadratic time for deep nesting.
constexpr size_t kYamlDepthMax = 1000;

absl::Status Problem(const std::string& path, size_t line, absl::string_view cause) {
  return absl::InvalidArgumentError(absl::StrCat(path, ":", line, ": ", cause));
}

size_t LineAt(std::string_view content, size_t offset) {
  return 1 + static_cast<size_t>(std::ranges::count(content.substr(0, offset), '\n'));
}

// Builds nothing, and keeps the first error.
struct JsonCheck : nlohmann::detail::json_sax_acceptor<nlohmann::json> {
  bool parse_error(size_t read, const std::string& /*token*/,
                   const nlohmann::json::exception& error) {
    offset = read == 0 ? 0 : read - 1;
    cause = error.what();
    cause = cause.substr(0, cause.find("; last read"));
    const size_t dash = cause.find(" - ");
    cause.erase(0, dash != std::string::npos ? dash + 3 : cause.find("] ") + 2);
    return false;
  }

  size_t offset = 0;
  std::string cause;
};

absl::Status CheckJson(const std::string& path, std::string_view content) {
  JsonCheck check;
  if (!nlohmann::json::sax_parse(content, &check)) {
    return Problem(path, LineAt(content, check.offset), "not valid JSON: " + check.cause);
  }
  // The library takes it for the end of the text.
  const size_t zero = content.find('\0');
  if (zero == std::string_view::npos) return absl::OkStatus();
  return Problem(path, LineAt(content, zero), "not valid JSON: it has a zero byte");
}

// What libyaml's parser leaves to its caller.
class YamlEvents {
 public:
  // Null if the event is valid.
  const char* ProblemOf(const yaml_event_t& event) {
    if (RepeatsKey(event)) return "a mapping has this key twice";
    switch (event.type) {
      case YAML_DOCUMENT_START_EVENT:
        anchors_.clear();
        return nullptr;
      case YAML_ALIAS_EVENT:
        return anchors_.contains(Text(event.data.alias.anchor)) ? nullptr
                                                                : "an alias has no anchor";
      case YAML_SCALAR_EVENT:
        anchors_.insert(Text(event.data.scalar.anchor));
        return nullptr;
      case YAML_SEQUENCE_START_EVENT:
        return Begin(event.data.sequence_start.anchor, /*is_mapping=*/false);
      case YAML_MAPPING_START_EVENT:
        return Begin(event.data.mapping_start.anchor, /*is_mapping=*/true);
      case YAML_SEQUENCE_END_EVENT:
      case YAML_MAPPING_END_EVENT:
        open_.pop_back();
        return nullptr;
      default:
        return nullptr;
    }
  }

 private:
  static std::string Text(const yaml_char_t* text) {
    return text == nullptr ? "" : reinterpret_cast<const char*>(text);
  }
  const char* Begin(const yaml_char_t* anchor, bool is_mapping) {
    anchors_.insert(Text(anchor));
    open_.push_back({is_mapping});
    return open_.size() > kYamlDepthMax ? "it is nested more than 1000 levels deep" : nullptr;
  }
  bool RepeatsKey(const yaml_event_t& event) {
    if (open_.empty() || !open_.back().is_mapping) return false;
    const bool is_key = open_.back().nodes++ % 2 == 0;
    if (!is_key || event.type != YAML_SCALAR_EVENT) return false;
    const std::string key = Text(event.data.scalar.value);
    return key != "<<" && !open_.back().keys.insert(key).second;
  }

  struct Collection {
    bool is_mapping = false;
    size_t nodes = 0;
    std::set<std::string> keys;
  };

  std::set<std::string> anchors_;
  std::vector<Collection> open_;
};

absl::Status CheckYaml(const std::string& path, std::string_view content) {
  yaml_parser_t parser;
  if (yaml_parser_initialize(&parser) == 0) return absl::ResourceExhaustedError("out of memory");
  const absl::Cleanup free_parser = [&] { yaml_parser_delete(&parser); };
  yaml_parser_set_input_string(&parser, reinterpret_cast<const unsigned char*>(content.data()),
                               content.size());
  YamlEvents events;
  for (yaml_event_t event; yaml_parser_parse(&parser, &event) != 0;) {
    const absl::Cleanup free_event = [&] { yaml_event_delete(&event); };
    if (event.type == YAML_STREAM_END_EVENT) return absl::OkStatus();
    if (const char* const problem = events.ProblemOf(event)) {
      return Problem(path, event.start_mark.line + 1, absl::StrCat("not valid YAML: ", problem));
    }
  }
  std::string cause = absl::StrCat("not valid YAML: ", absl::NullSafeStringView(parser.problem));
  if (parser.context != nullptr) {
    absl::StrAppend(&cause, " ", parser.context, " from line ", parser.context_mark.line + 1);
  }
  const bool is_of_bytes = parser.error == YAML_READER_ERROR;
  return Problem(
      path, is_of_bytes ? LineAt(content, parser.problem_offset) : parser.problem_mark.line + 1,
      cause);
}

}  // namespace

absl::Status CheckSyntax(const std::string& path, std::string_view content) {
  if (content.empty()) return absl::OkStatus();
  if (absl::EndsWithIgnoreCase(path, ".json")) return CheckJson(path, content);
  const bool is_yaml =
      absl::EndsWithIgnoreCase(path, ".yaml") || absl::EndsWithIgnoreCase(path, ".yml");
  return is_yaml ? CheckYaml(path, content) : absl::OkStatus();
}

}  // namespace client
