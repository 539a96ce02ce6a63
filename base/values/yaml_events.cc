// SPDX-License-Identifier: Apache-2.0

#include "base/values/yaml_events.h"

#include <yaml.h>

#include <algorithm>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "glog/logging.h"

namespace values {
namespace {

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
              std::string_view(text(data.scalar.value), data.scalar.length), text(data.scalar.tag),
              data.scalar.style == YAML_PLAIN_SCALAR_STYLE};
    case YAML_SEQUENCE_START_EVENT:
      return {YamlEvent::kSequence, text(data.sequence_start.anchor), "",
              text(data.sequence_start.tag)};
    case YAML_MAPPING_START_EVENT:
      return {YamlEvent::kMapping, text(data.mapping_start.anchor), "",
              text(data.mapping_start.tag)};
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
      return {YamlEvent::kEnd};
    default:
      return {};
  }
}

// Lines count from 1.
size_t StartOfLine(std::string_view text, size_t line) {
  size_t start = 0;
  for (; line > 1 && start < text.size(); --line)
    start = std::min(text.find('\n', start), text.size() - 1) + 1;
  return start;
}

Mistake MistakeOf(const yaml_parser_t& parser, std::string_view text) {
  Mistake mistake = {.line = parser.problem_mark.line + 1,
                     .reason = std::string(absl::NullSafeStringView(parser.problem))};
  if (parser.context != nullptr) {
    absl::StrAppend(&mistake.reason, " ", parser.context, " from line ",
                    parser.context_mark.line + 1);
  }
  if (parser.error == YAML_READER_ERROR) mistake.line = LineAt(text, parser.problem_offset);
  const std::string_view line = text.substr(StartOfLine(text, mistake.line));
  if (parser.error == YAML_SCANNER_ERROR &&
      line.substr(0, line.find_first_not_of(" \t")).find('\t') != line.npos)
    mistake.reason += " (YAML indents with spaces, but this line has tabs)";
  return mistake;
}

}  // namespace

std::optional<Mistake> ReadYamlEvents(std::string_view text,
                                      absl::FunctionRef<bool(const YamlEvent&)> take) {
  if (text.empty()) return std::nullopt;
  yaml_parser_t parser;
  CHECK(yaml_parser_initialize(&parser) != 0);
  const absl::Cleanup free_parser = [&] { yaml_parser_delete(&parser); };
  yaml_parser_set_input_string(&parser, reinterpret_cast<const unsigned char*>(text.data()),
                               text.size());
  for (yaml_event_t parsed; yaml_parser_parse(&parser, &parsed) != 0;) {
    const absl::Cleanup free_event = [&] { yaml_event_delete(&parsed); };
    YamlEvent event = YamlEventOf(parsed);
    event.line = parsed.start_mark.line + 1;
    if (parsed.type == YAML_STREAM_END_EVENT || !take(event)) return std::nullopt;
  }
  return MistakeOf(parser, text);
}

}  // namespace values
