// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/yaml_syntax.h"

#include <libfyaml.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "base/utf8.h"
#include "base/values/yaml_events.h"
#include "glog/logging.h"

namespace client {
namespace {

// The parsers need quadratic time for deep nesting.
constexpr size_t kYamlDepthMax = 1000;

using values::YamlEvent;

// What both parsers leave to their caller.
class YamlRules {
 public:
  // Null if the event is valid.
  const char* ProblemOf(const YamlEvent& event) {
    if (RepeatsKey(event)) return "a mapping has this key twice";
    if (event.kind == YamlEvent::kAlias && !anchors_.contains(event.anchor)) {
      return "an alias has no anchor";
    }
    anchors_.emplace(event.anchor);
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
           !open_.back().keys.emplace(event.value).second;
  }

  std::set<std::string, std::less<>> anchors_;
  std::vector<Collection> open_;
};

YamlEvent YamlEventOf(const fy_event& event) {
  const auto text = [](fy_token* token) {
    size_t length = 0;
    const char* const bytes = token == nullptr ? nullptr : fy_token_get_text(token, &length);
    return bytes == nullptr ? std::string_view() : std::string_view(bytes, length);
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

}  // namespace

std::optional<values::Mistake> FindYamlMistake(std::string_view text) {
  YamlRules rules;
  std::optional<values::Mistake> broken_rule;
  const auto unreadable = values::ReadYamlEvents(text, [&](const YamlEvent& event) {
    const char* const problem = rules.ProblemOf(event);
    if (problem != nullptr) broken_rule = {.line = event.line, .reason = problem};
    return problem == nullptr;
  });
  return unreadable.has_value() && !IsYamlForLibfyaml(text) ? unreadable : broken_rule;
}

}  // namespace client
