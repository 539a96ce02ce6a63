// SPDX-License-Identifier: Apache-2.0

#include "base/values/spring_placeholders.h"

#include <algorithm>

#include "absl/strings/ascii.h"

namespace values {
namespace {

constexpr int kPlaceholderDepthMax = 50;

// The first `wanted` that is not within braces.
size_t FindOutsideBraces(std::string_view text, char wanted) {
  int depth = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    if (depth == 0 && text[i] == wanted) return i;
    depth += text[i] == '{' ? 1 : text[i] == '}' ? -1 : 0;
  }
  return text.npos;
}

}  // namespace

const SpringSetting* SpringPlaceholders::Find(const std::string& name) {
  if (settings_.empty()) {
    for (const SpringDocument* document : documents_) {
      for (const SpringSetting& one : document->settings)
        settings_[RelaxedName(one.name)].push_back(&one);
    }
  }
  const auto found = settings_.find(RelaxedName(name));
  if (found == settings_.end()) return nullptr;
  // Only the form with dashes finds other spellings.
  const bool is_relaxed =
      std::ranges::none_of(name, [](char c) { return c == '_' || absl::ascii_isupper(c); });
  for (auto one = found->second.rbegin(); one != found->second.rend() && budget_.Spend(1); ++one) {
    if (is_relaxed || (*one)->name == name) return *one;
  }
  return nullptr;
}

bool SpringPlaceholders::NamesList(const std::string& text) {
  if (!text.starts_with("${") || !text.ends_with('}')) return false;
  const SpringSetting* const first = Find(text.substr(2, text.size() - 3) + "[0]");
  return first != nullptr && first->name.ends_with(']');
}

SpringPlaceholders::Outcome SpringPlaceholders::Fill(std::string_view text, std::string* filled,
                                                     int depth) {
  if (depth == kPlaceholderDepthMax || !budget_.Spend(2 + 2 * text.size())) return kEndless;
  Outcome outcome =
      text.starts_with("{cipher}") || text.starts_with("ENC(") ? kFromOutside : kFilled;
  for (size_t at = text.find("${"); at != text.npos && outcome != kEndless; at = text.find("${")) {
    const size_t length = FindOutsideBraces(text.substr(at + 2), '}');
    if (length == text.npos) break;
    const std::string_view whole = text.substr(at, length + 3);
    const std::string_view inside = whole.substr(2, length);
    const bool is_escaped = at > 0 && text[at - 1] == '\\';
    filled->append(text.substr(0, is_escaped ? at - 1 : at));
    text.remove_prefix(at + whole.size());
    if (is_escaped) {
      filled->append(whole);
      continue;
    }
    const size_t colon = FindOutsideBraces(inside, ':');
    std::string name;
    outcome = std::max(outcome, Fill(inside.substr(0, colon), &name, depth + 1));
    if (const SpringSetting* const setting = Find(name)) {
      outcome = std::max(outcome, Fill(setting->text, filled, depth + 1));
    } else if (colon != inside.npos) {
      outcome = std::max(outcome, Fill(inside.substr(colon + 1), filled, depth + 1));
    } else {
      filled->append(whole);
      outcome = std::max(outcome, kFromOutside);
    }
  }
  filled->append(text);
  return outcome;
}

}  // namespace values
