// SPDX-License-Identifier: Apache-2.0

#include "server/log/log_line.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/utf8.h"
#include "nlohmann/json.hpp"

namespace server {
namespace {

// Each key is compared with all earlier ones.
constexpr size_t kValuesMax = 32;

// JSON allows some control characters in strings, but the log is also read on terminals.
std::string WithEscapedControls(std::string_view json) {
  std::string escaped;
  while (!json.empty()) {
    const auto [code_point, length] = base::FirstCharacter(json);
    if (base::IsControl(code_point)) {
      absl::StrAppendFormat(&escaped, "\\u%04x", code_point);
    } else {
      escaped += json.substr(0, length);
    }
    json.remove_prefix(std::max<size_t>(length, 1));
  }
  return escaped;
}

const char* NameOf(LogLevel level) {
  switch (level) {
    case LogLevel::kInfo:
      return "info";
    case LogLevel::kWarn:
      return "warn";
    case LogLevel::kError:
      return "error";
    case LogLevel::kFatal:
      break;
  }
  return "fatal";
}

// Returns the length of a key before '=' at the beginning of `text`, or 0.
size_t KeyLength(std::string_view text) {
  size_t length = 0;
  while (length < text.size() &&
         (absl::ascii_islower(static_cast<unsigned char>(text[length])) || text[length] == '_' ||
          (length > 0 && (absl::ascii_isdigit(static_cast<unsigned char>(text[length])) ||
                          text[length] == '-')))) {
    ++length;
  }
  return length < text.size() && text[length] == '=' ? length : 0;
}

// Returns the length of the quoted text at the beginning of `text`, with its quotes, or 0.
size_t QuotedLength(std::string_view text) {
  if (text.empty() || text[0] != '"') return 0;
  for (size_t i = 1; i < text.size(); ++i) {
    if (text[i] == '\\') {
      ++i;
    } else if (text[i] == '"') {
      return i + 1;
    }
  }
  return 0;
}

// Undoes base::Quoted.
std::string Unquoted(std::string_view quoted) {
  const std::string inner(quoted.substr(1, quoted.size() - 2));
  std::string plain;
  return absl::CUnescape(inner, &plain) ? plain : inner;
}

// Removes a value from the beginning of `text`.
std::string TakeValue(std::string_view* text) {
  const size_t quoted = QuotedLength(*text);
  const size_t length = quoted > 0 ? quoted : std::min(text->find(' '), text->size());
  const std::string_view value = text->substr(0, length);
  text->remove_prefix(length);
  return quoted > 0 ? Unquoted(value) : std::string(value);
}

}  // namespace

LogText ParseLogText(std::string_view text) {
  LogText parsed;
  bool new_word = true;
  while (!text.empty()) {
    const bool has_room = parsed.values.size() < kValuesMax;
    const size_t key = new_word && has_room ? KeyLength(text) : 0;
    if (key > 0) {
      const std::string name(text.substr(0, key));
      text.remove_prefix(key + 1);
      parsed.values.emplace_back(name, TakeValue(&text));
      new_word = false;
      continue;
    }
    new_word = text[0] == ' ';
    std::string& last = parsed.values.empty() ? parsed.event : parsed.values.back().second;
    // A space before a key is a separator, not a part of the value.
    if (!new_word || !has_room || KeyLength(text.substr(1)) == 0) last += text[0];
    text.remove_prefix(1);
  }
  return parsed;
}

std::string FormatLogLine(LogFormat format, const LogRecord& record) {
  const std::string time = absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", record.at, absl::UTCTimeZone());
  if (format == LogFormat::kConsole) {
    return absl::StrCat(time, "\t", NameOf(record.level), "\t", record.caller, "\t",
                        base::Printable(record.text));
  }
  const LogText text = ParseLogText(record.text);
  nlohmann::ordered_json line;
  line["level"] = NameOf(record.level);
  line["ts"] = time;
  line["caller"] = record.caller;
  line["msg"] = text.event;
  for (const auto& [key, value] : text.values) {
    std::string free_key = key;
    while (line.contains(free_key)) free_key += '_';
    const bool is_flag = key.find('-') != std::string::npos;
    if (uint64_t number = 0; is_flag && absl::SimpleAtoi(value, &number)) {
      line[free_key] = number;
    } else {
      line[free_key] = value;
    }
  }
  // Bytes that are not UTF-8 are replaced.
  return WithEscapedControls(
      line.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace));
}

}  // namespace server
