// SPDX-License-Identifier: Apache-2.0

#include "common/nacos/layout.h"

#include <utf8proc.h>

#include <array>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/percent.h"
#include "base/status.h"
#include "base/utf8.h"
#include "common/nacos/json.h"

namespace nacos {
namespace {

constexpr char kIsMissing[] = "' is missing";

constexpr std::array<std::pair<const char*, std::string Meta::*>, 8> kMetaFields = {{
    {"type", &Meta::type},
    {"appName", &Meta::app_name},
    {"desc", &Meta::description},
    {"configTags", &Meta::tags},
    {"use", &Meta::use},
    {"effect", &Meta::effect},
    {"schema", &Meta::schema},
    {"encryptedDataKey", &Meta::encrypted_data_key},
}};

// Java's client accepts the same characters, and so did Nacos up to 2.2.
bool IsLetterOrDigit(uint32_t code_point) {
  const auto category = utf8proc_category(static_cast<utf8proc_int32_t>(code_point));
  return (category >= UTF8PROC_CATEGORY_LU && category <= UTF8PROC_CATEGORY_LO) ||
         category == UTF8PROC_CATEGORY_ND;
}

bool IsName(std::string_view name, size_t length_max) {
  for (size_t length = 0; !name.empty() && length < length_max; ++length) {
    if (absl::ascii_isalnum(name.front()) || absl::StrContains("_-.:", name.front())) {
      name.remove_prefix(1);
      continue;
    }
    const base::Character next = base::FirstCharacter(name);
    if (next.length == 0 || !IsLetterOrDigit(next.code_point)) return false;
    name.remove_prefix(next.length);
  }
  return name.empty();
}

}  // namespace

absl::Status MissingParameter(std::string_view parameter) {
  return absl::InvalidArgumentError(absl::StrCat("Param '", std::string(parameter), kIsMissing));
}

bool IsMissingParameter(const absl::Status& status) {
  return absl::IsInvalidArgument(status) && absl::EndsWith(status.message(), kIsMissing);
}

absl::Status CheckName(std::string_view parameter, std::string_view name, size_t bytes_max) {
  if (name.empty()) return MissingParameter(parameter);
  if (name != "." && name != ".." && IsName(name, bytes_max)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("Param '", std::string(parameter),
                                                 "' is illegal, it needs 1 to ", bytes_max,
                                                 " letters, digits or characters of _-.:"));
}

std::string UrlEncoded(std::string_view text) { return base::PercentEncoded(text, "_-."); }

std::string NamespaceOf(std::string_view tenant) {
  return tenant.empty() ? kDefaultNamespace : std::string(tenant);
}

std::optional<ConfigId> ConfigId::OfKey(std::string_view key) {
  if (!key.starts_with(kConfigPrefix)) return std::nullopt;
  key.remove_prefix(std::string_view(kConfigPrefix).size());
  const std::vector<std::string> names =
      absl::StrSplit(absl::string_view(key.data(), key.size()), absl::MaxSplits('/', 2));
  if (names.size() != 3 || names[0].empty()) return std::nullopt;
  ConfigId id = {names[0], names[1], names[2]};
  return id.Check().ok() ? std::optional(std::move(id)) : std::nullopt;
}

absl::Status ConfigId::Check() const {
  RETURN_IF_ERROR(CheckName("dataId", data_id, kDataIdBytesMax));
  RETURN_IF_ERROR(CheckName("group", group, kGroupBytesMax));
  return CheckName("tenant", NamespaceOf(tenant), kNamespaceBytesMax);
}

std::string ConfigId::Key() const {
  return absl::StrCat(kConfigPrefix, NamespaceOf(tenant), "/", group, "/", data_id);
}

std::string ConfigId::End() const { return EndOfConfig(Key()); }

std::string_view ContentKeyOf(std::string_view key) {
  return key.substr(0, key.find(kCompanionMark));
}

std::string EndOfConfig(std::string_view key) {
  return std::string(key) + static_cast<char>(kCompanionMark + 1);
}

Meta Meta::Decode(std::string_view value) { return Of(Json::Parse(value).value_or(Json())); }

Meta Meta::Of(const Json& json) {
  Meta meta;
  for (const auto& [name, field] : kMetaFields) meta.*field = json[name].text;
  return meta;
}

std::string Meta::Encode() const {
  Meta stored = *this;
  stored.type = Type() == "text" ? "" : Type();
  JsonObject json;
  for (const auto& [name, field] : kMetaFields) {
    if (!(stored.*field).empty()) json.Text(name, stored.*field);
  }
  std::string encoded = json.Finish();
  return encoded == "{}" ? "" : encoded;
}

std::string Meta::Type() const {
  std::string lower = absl::AsciiStrToLower(type);
  for (const char* known : {"properties", "xml", "json", "html", "yaml", "toml"}) {
    if (lower == known) return lower;
  }
  return "text";
}

std::optional<Gray> Gray::Decode(std::string_view value) {
  const Json json = Json::Parse(value).value_or(Json());
  if (json["content"].text.empty()) return std::nullopt;
  return Gray{json["content"].text, json["ips"].text};
}

std::string Gray::Encode() const {
  JsonObject json;
  if (!ips.empty()) json.Text("ips", ips);
  return json.Text("content", content).Finish();
}

bool IsInBeta(std::string_view ips, std::string_view address) {
  const absl::string_view wanted(address.data(), address.size());
  for (const absl::string_view ip :
       absl::StrSplit(absl::string_view(ips.data(), ips.size()), ',', absl::SkipWhitespace())) {
    if (absl::StripAsciiWhitespace(ip) == wanted) return true;
  }
  return false;
}

}  // namespace nacos
