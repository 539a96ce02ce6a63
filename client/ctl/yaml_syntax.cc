// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/yaml_syntax.h"

#include <libfyaml.h>
#include <yaml.h>

#include <algorithm>
#include <set>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "glog/logging.h"

namespace client {
namespace {

// The parsers need quadratic time for deep nesting.
constexpr size_t kYamlDepthMax = 1000;

struct YamlEvent {
  enum Kind { kOther, kDocument, kAlias, kScalar, kSequence, kMapping, kEnd };
  Kind kind = kOther;
  std::string anchor;
  std::string value;
};

// What both parsers leave to their caller.
class YamlRules {
 public:
  // Null if the event is valid.
  const char* ProblemOf(const YamlEvent& event) {
    if (RepeatsKey(event)) return "a mapping has this key twice";
    if (event.kind == YamlEvent::kAlias && !anchors_.contains(event.anchor)) {
      return "an alias has no anchor";
    }
    anchors_.insert(event.anchor);
    if (event.kind == YamlEvent::kDocument) anchors_.clear();
    if (event.kind == YamlEvent::kEnd) open_.pop_back();
    if (event.kind == YamlEvent::kSequence || event.kind == YamlEvent::kMapping) {
      open_.push_back({.is_mapping = event.kind == YamlEvent::kMapping});
    }
    return open_.size() > kYamlDepthMax ? "it is nested more than 1000 levels deep" : nullptr;
  }

 private:
  struct Collection {
    bool is_mapping = false;
    size_t nodes = 0;
    std::set<std::string> keys;
  };

  // Only the key of a setting counts, so not a merge and not a key that is left out.
  bool RepeatsKey(const YamlEvent& event) {
    if (open_.empty() || !open_.back().is_mapping) return false;
    const bool is_key = open_.back().nodes++ % 2 == 0;
    return is_key && !event.value.empty() && event.value != "<<" &&
           !open_.back().keys.insert(event.value).second;
  }

  std::set<std::string> anchors_;
  std::vector<Collection> open_;
};

YamlEvent YamlEventOf(const yaml_event_t& event) {
  const auto text = [](const yaml_char_t* bytes) {
    return bytes == nullptr ? "" : reinterpret_cast<const char*>(bytes);
  };
  const auto& data = event.data;
  switch (event.type) {
    case YAML_DOCUMENT_START_EVENT:
      return {YamlEvent::kDocument};
    case YAML_ALIAS_EVENT:
      return {YamlEvent::kAlias, text(data.alias.anchor)};
    case YAML_SCALAR_EVENT:
      return {YamlEvent::kScalar, text(data.scalar.anchor),
              std::string(text(data.scalar.value), data.scalar.length)};
    case YAML_SEQUENCE_START_EVENT:
      return {YamlEvent::kSequence, text(data.sequence_start.anchor)};
    case YAML_MAPPING_START_EVENT:
      return {YamlEvent::kMapping, text(data.mapping_start.anchor)};
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
      return {YamlEvent::kEnd};
    default:
      return {};
  }
}

YamlEvent YamlEventOf(const fy_event& event) {
  const auto text = [](fy_token* token) {
    size_t length = 0;
    const char* const bytes = token == nullptr ? nullptr : fy_token_get_text(token, &length);
    return bytes == nullptr ? std::string() : std::string(bytes, length);
  };
  switch (event.type) {
    case FYET_DOCUMENT_START:
      return {YamlEvent::kDocument};
    case FYET_ALIAS:
      return {YamlEvent::kAlias, text(event.alias.anchor)};
    case FYET_SCALAR:
      return {YamlEvent::kScalar, text(event.scalar.anchor), text(event.scalar.value)};
    case FYET_SEQUENCE_START:
      return {YamlEvent::kSequence, text(event.sequence_start.anchor)};
    case FYET_MAPPING_START:
      return {YamlEvent::kMapping, text(event.mapping_start.anchor)};
    case FYET_SEQUENCE_END:
    case FYET_MAPPING_END:
      return {YamlEvent::kEnd};
    default:
      return {};
  }
}

// libfyaml takes a zero byte for the end of the text.
bool HasOnlyYamlCharacters(std::string_view text) {
  return base::IsUtf8(text) && std::ranges::none_of(text, [](unsigned char byte) {
           return byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r';
         });
}

// Its messages quote the text, so they are dropped.
bool IsYamlForLibfyaml(std::string_view text) {
  if (!HasOnlyYamlCharacters(text)) return false;
  fy_diag_cfg silent;
  fy_diag_cfg_default(&silent);
  silent.fp = nullptr;
  silent.output_fn = [](fy_diag*, void*, const char*, size_t) {};
  const fy_parse_cfg settings = {.flags = FYPCF_JSON_NONE, .diag = fy_diag_create(&silent)};
  fy_parser* const parser = fy_parser_create(&settings);
  CHECK(parser != nullptr && fy_parser_set_string(parser, text.data(), text.size()) == 0);
  const absl::Cleanup free_parser = [&] {
    fy_parser_destroy(parser);
    fy_diag_destroy(settings.diag);
  };
  YamlRules rules;
  while (fy_event* const event = fy_parser_parse(parser)) {
    const absl::Cleanup free_event = [&] { fy_parser_event_free(parser, event); };
    if (event->type == FYET_STREAM_END) return !fy_parser_get_stream_error(parser);
    if (rules.ProblemOf(YamlEventOf(*event)) != nullptr) break;
  }
  return false;
}

YamlMistake MistakeOf(const yaml_parser_t& parser, std::string_view text) {
  YamlMistake mistake = {parser.problem_mark.line + 1,
                         std::string(absl::NullSafeStringView(parser.problem))};
  if (parser.context != nullptr) {
    absl::StrAppend(&mistake.cause, " ", parser.context, " from line ",
                    parser.context_mark.line + 1);
  }
  if (parser.error == YAML_READER_ERROR) {
    mistake.line =
        1 + static_cast<size_t>(std::ranges::count(text.substr(0, parser.problem_offset), '\n'));
  }
  return mistake;
}

}  // namespace

std::optional<YamlMistake> FindYamlMistake(std::string_view text) {
  yaml_parser_t parser;
  CHECK(yaml_parser_initialize(&parser) != 0);
  const absl::Cleanup free_parser = [&] { yaml_parser_delete(&parser); };
  yaml_parser_set_input_string(&parser, reinterpret_cast<const unsigned char*>(text.data()),
                               text.size());
  YamlRules rules;
  for (yaml_event_t event; yaml_parser_parse(&parser, &event) != 0;) {
    const absl::Cleanup free_event = [&] { yaml_event_delete(&event); };
    if (event.type == YAML_STREAM_END_EVENT) return std::nullopt;
    if (const char* const problem = rules.ProblemOf(YamlEventOf(event))) {
      return YamlMistake{event.start_mark.line + 1, problem};
    }
  }
  if (IsYamlForLibfyaml(text)) return std::nullopt;
  return MistakeOf(parser, text);
}

}  // namespace client
