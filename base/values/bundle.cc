// SPDX-License-Identifier: Apache-2.0

#include "base/values/bundle.h"

#include <filesystem>
#include <optional>

#include "absl/strings/ascii.h"
#include "base/percent.h"
#include "base/status.h"
#include "base/text_file.h"
#include "base/utf8.h"
#include "base/values/encoding.h"
#include "base/values/references.h"
#include "nlohmann/json.hpp"

namespace values {
namespace {

using std::filesystem::path;

absl::StatusOr<std::string> ReadSchemaFile(const std::string& file) {
  ASSIGN_OR_RETURN(std::string text, base::ReadSmallFile(file, Schema::kTextBytesMax));
  if (absl::StripAsciiWhitespace(text).empty())
    return absl::InvalidArgumentError(file + " is empty");
  if (!base::IsUtf8(text)) text = DecodeText(text, Language::kNone).value_or(text);
  if (base::IsUtf8(text)) return text;
  return absl::InvalidArgumentError(file + " is not UTF-8. Save it as UTF-8");
}

bool IsFile(const std::string& name) {
  std::error_code missing;
  return std::filesystem::is_regular_file(name, missing);
}

// `referrer` is the file with the $ref.
std::optional<path> LocalPathOf(const Schema::Wanted& wanted, const path& referrer,
                                const std::map<std::string, std::string>& places) {
  // The map is sorted, so the reverse order finds the longest matching prefix first.
  for (auto place = places.rbegin(); place != places.rend(); ++place) {
    if (!wanted.address.starts_with(place->first)) continue;
    const std::string rest = wanted.address.substr(place->first.size());
    return rest.empty() ? place->second : place->second + "/" + base::PercentDecoded(rest);
  }
  // Helm charts write a relative path so.
  if (wanted.written.starts_with("file://."))
    return referrer.parent_path() /
           base::PercentDecoded(wanted.written.substr(wanted.written.find('.')));
  if (!wanted.written.starts_with('/') && !wanted.written.contains(':'))
    return referrer.parent_path() / base::PercentDecoded(wanted.written);
  if (ResolveAddress(wanted.address, "/") != ResolveAddress(wanted.base, "/")) return std::nullopt;
  const path relative =
      path(wanted.address).lexically_relative(path(ResolveAddress(wanted.base, "a")).parent_path());
  if (relative.empty()) return std::nullopt;
  return referrer.parent_path() / base::PercentDecoded(relative.string());
}

}  // namespace

absl::StatusOr<std::string> BundleSchema(const std::string& path,
                                         const std::map<std::string, std::string>& places) {
  ASSIGN_OR_RETURN(std::string first, ReadSchemaFile(path));
  std::map<std::string, std::string> texts = {{"", first}};
  std::map<std::string, std::string> files = {{"", path}};
  const auto load = [&](const Schema::Wanted& wanted) -> absl::StatusOr<std::string> {
    std::string file = LocalPathOf(wanted, files[wanted.file], places).value_or("");
    // Addresses often leave the ending out.
    if (!file.empty() && !IsFile(file) && IsFile(file + ".json")) file += ".json";
    const auto [known, is_new] = files.emplace(wanted.address, file);
    if (!is_new && (known->second == file || !IsFile(file))) return texts[wanted.address];
    if (file.empty())
      return absl::InvalidArgumentError("is not fetched. Download it, and add --ref ADDRESS=FILE");
    ASSIGN_OR_RETURN(std::string text, ReadSchemaFile(file));
    if (texts.emplace(wanted.address, text).first->second == text) return text;
    return absl::InvalidArgumentError(
        known->second + " and " + file +
        " have the same address. Mend or remove the $id above the $ref");
  };
  RETURN_IF_ERROR(Schema::Compile(first, load).status());
  if (texts.size() == 1) return first;
  return nlohmann::json{{kBundleName, texts}}.dump(-1, ' ', false,
                                                   nlohmann::json::error_handler_t::replace);
}

}  // namespace values
