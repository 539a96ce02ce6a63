// SPDX-License-Identifier: Apache-2.0

#include "base/values/properties_reader.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <utility>

#include "base/values/bounds.h"
#include "base/values/encoding.h"

namespace values {
namespace {

bool IsBlank(char letter) { return letter == ' ' || letter == '\t' || letter == '\f'; }

std::string_view AfterBlanks(std::string_view text) {
  return {std::ranges::find_if_not(text, IsBlank), text.end()};
}

std::string_view TakeLine(std::string_view* text) {
  const auto ends_line = [](char letter) { return letter == '\n' || letter == '\r'; };
  const std::string_view line(text->begin(), std::ranges::find_if(*text, ends_line));
  text->remove_prefix(line.size());
  if (text->starts_with('\r')) text->remove_prefix(1);
  if (text->starts_with('\n')) text->remove_prefix(1);
  return line;
}

bool SeparatesDocuments(std::string_view line) {
  return (line.starts_with("#---") || line.starts_with("!---")) &&
         AfterBlanks(line.substr(4)).empty();
}

bool IsContinued(std::string_view line) {
  const size_t backslashes = line.size() - (line.find_last_not_of('\\') + 1);
  return backslashes % 2 == 1;
}

// `text` does not end within an escape of two bytes, because such a line is continued.
bool Unescape(std::string_view text, std::string* plain) {
  for (size_t at = text.find('\\'); at != text.npos; at = text.find('\\')) {
    *plain += text.substr(0, at);
    text.remove_prefix(at);
    if (text[1] != 'u') {
      const size_t control = std::string_view("tnrf").find(text[1]);
      *plain += control == text.npos ? text[1] : "\t\n\r\f"[control];
      text.remove_prefix(2);
      continue;
    }
    std::u16string units;
    for (; text.starts_with("\\u"); text.remove_prefix(6)) {
      if (text.size() < 6) return false;
      uint16_t unit = 0;
      const char* const end = text.data() + 6;
      if (std::from_chars(text.data() + 2, end, unit, 16).ptr != end) return false;
      units += static_cast<char16_t>(unit);
    }
    AppendUtf16(units, plain);
  }
  *plain += text;
  return true;
}

bool SplitProperty(std::string_view line, PropertyLine* property) {
  size_t end = 0;
  while (end < line.size() && line[end] != '=' && line[end] != ':' && !IsBlank(line[end])) {
    end += line[end] == '\\' ? 2 : 1;
  }
  std::string_view value = AfterBlanks(line.substr(end));
  if (value.starts_with('=') || value.starts_with(':')) value = AfterBlanks(value.substr(1));
  return Unescape(line.substr(0, end), &property->name) && Unescape(value, &property->value);
}

}  // namespace

std::optional<Mistake> ReadProperties(std::string_view text,
                                      std::vector<PropertyLines>* documents) {
  bool begins_document = true;
  bool begins_for_spring = false;
  char last_comment = 0;
  size_t count = 0;
  std::string joined;
  for (size_t line = 1; !text.empty(); ++line) {
    std::string_view part = TakeLine(&text);
    const bool separates = SeparatesDocuments(part);
    begins_document |= separates;
    part = AfterBlanks(part);
    const bool is_comment = part.starts_with('#') || part.starts_with('!');
    if (is_comment) begins_for_spring = separates && last_comment != part[0];
    last_comment = is_comment && !begins_for_spring ? part[0] : '\0';
    // A lone backslash continues nothing, so the next line may still be a comment.
    if (part.empty() || is_comment || part == "\\") continue;
    if (++count > kTreeNodesMax) return TooManyNodes(line);
    PropertyLine property = {
        .line = line,
        .follows_void_separator = begins_document && !documents->empty() && !begins_for_spring};
    for (joined = part; IsContinued(part); ++line) {
      joined.pop_back();
      part = AfterBlanks(TakeLine(&text));
      joined += part;
    }
    if (!SplitProperty(joined, &property)) {
      return Mistake{.line = property.line,
                     .reason = "not valid properties: \\u needs four hex digits"};
    }
    if (std::exchange(begins_document, false)) documents->emplace_back();
    documents->back().push_back(std::move(property));
  }
  return std::nullopt;
}

}  // namespace values
