// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/json_fields.h"

#include "base/utf8.h"

namespace server::oidc {

Json ParseJson(std::string_view text) {
  return Json::parse(text, /*cb=*/nullptr, /*allow_exceptions=*/false);
}

const Json& FieldOf(const Json& object, std::string_view name) {
  static const auto* const kNull = new Json();
  return object.contains(name) ? object[name] : *kNull;
}

std::string TextOf(const Json& object, const std::string& name) {
  const Json& field = FieldOf(object, name);
  return field.is_string() ? field.get<std::string>() : "";
}

std::optional<int64_t> NumberOf(const Json& object, const std::string& name) {
  const Json& field = FieldOf(object, name);
  if (!field.is_number()) return std::nullopt;
  const auto number = field.get<double>();
  if (!(number >= 0 && number <= 0x1p53)) return std::nullopt;
  return static_cast<int64_t>(number);
}

std::vector<std::string> TextsIn(const Json& value) {
  if (value.is_string()) return {value.get<std::string>()};
  std::vector<std::string> texts;
  if (!value.is_array()) return texts;
  for (const Json& item : value) {
    if (item.is_string()) texts.push_back(item.get<std::string>());
  }
  return texts;
}

std::string Excerpt(std::string_view text) {
  constexpr size_t kBytesMax = 200;
  return base::Printable(base::AsUtf8(text, kBytesMax));
}

}  // namespace server::oidc
