// SPDX-License-Identifier: Apache-2.0

#include "store/policy/key_pattern.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace store {
namespace {

bool ContinuesCharacter(size_t byte) { return (byte & 0xc0) == 0x80; }

}  // namespace

absl::Status KeyPattern::Check(std::string_view pattern) {
  if (pattern.size() > kPatternBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the pattern has more than ", kPatternBytesMax, " bytes"));
  }
  if (pattern.starts_with("./")) {
    return absl::InvalidArgumentError(
        "for keys right below the prefix, begin the pattern with / and not ./");
  }
  if (pattern.find_first_of("[]{}\\,|") == std::string_view::npos && !pattern.starts_with('!')) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "a pattern knows only *, ** and ?. Set one policy for each alternative");
}

KeyPattern::KeyPattern(std::string_view pattern) {
  const std::string text(pattern.substr(0, kPatternBytesMax));
  const std::vector<std::string> parts = absl::StrSplit(text, '/', absl::SkipEmpty());
  returns_[0] = parts.size() == 1 && !text.starts_with('/');
  for (const std::string& part : parts) {
    const bool is_last = &part == &parts.back();
    if (part == "**" && !is_last) {
      returns_.set(last_);
      continue;
    }
    for (const char character : part) {
      if (character == '*') {
        stays_.set(last_);
      } else if (character == '?') {
        stays_in_character_.set(++last_);
        for (size_t byte = 0; byte < entered_by_.size(); ++byte) {
          entered_by_[byte][last_] = byte != '/' && !ContinuesCharacter(byte);
        }
      } else {
        entered_by_[static_cast<uint8_t>(character)].set(++last_);
      }
    }
    if (!is_last) entered_by_['/'].set(++last_);
  }
  if (parts.empty()) stays_.set(0);
}

bool KeyPattern::Matches(std::string_view name) const {
  // The prefixes "/app" and "/app/" take the same patterns.
  if (name.starts_with('/')) name.remove_prefix(1);
  States states(1);
  States returning;
  for (const char character : name) {
    const auto byte = static_cast<uint8_t>(character);
    if (byte == '/' && states[last_]) return true;
    returning |= states & returns_;
    States kept = byte == '/' ? returning : states & stays_;
    if (ContinuesCharacter(byte)) kept |= states & stays_in_character_;
    states = ((states << 1) & entered_by_[byte]) | kept;
  }
  return states[last_];
}

}  // namespace store
