// SPDX-License-Identifier: Apache-2.0

#include "base/values/language.h"

#include "absl/strings/match.h"

namespace values {

Language LanguageOfName(std::string_view key) {
  const auto ends_with = [key](const char* ending) {
    return absl::EndsWithIgnoreCase({key.data(), key.size()}, ending);
  };
  if (ends_with(".json")) return Language::kJson;
  if (ends_with(".yaml") || ends_with(".yml")) return Language::kYaml;
  return ends_with(".properties") ? Language::kProperties : Language::kNone;
}

}  // namespace values
