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

// `referrer` is the file with the $ref.
std::optional<path> LocalPathOf(const Schema::Wanted& wanted, const path& referrer,
                                const std::map<std::string, std::string>& places) {
  // The longer of two beginnings comes later.
  for (auto place = places.rbegin(); place != places.rend(); ++place) {
    if (!wanted.address.starts_with(place->first)) continue;
    const std::string rest = wanted.address.substr(place->first.size());
    return rest.empty() ? place->second : place->second + "/" + base::PercentDecoded(rest);
  }
  if (ResolveAddress(wanted.address, "/") != ResolveAddress(wanted.base, "/")) return std::nullopt;
  // Without an $id, an address is relative to the first file.
  const path relative =
      path(wanted.address).lexically_relative(path(ResolveAddress(wanted.base, "a")).parent_path());
  if (relative.empty()) return std::nullopt;
  return referrer.parent_path() / base::PercentDecoded(relative.string());
}

}  // namespace

absl::StatusOr<std::string> BundleSchema(const std::string& path,
                                         const std::map<std::string, std::string>& places) {
  ASSIGN_OR_RETURN(const std::string first, ReadSchemaFile(path));
  std::map<std::string, std::string> texts = {{"", first}};
  std::map<std::string, std::string> files = {{"", path}};
  const auto load = [&](const Schema::Wanted& wanted) -> absl::StatusOr<std::string> {
    const auto local = LocalPathOf(wanted, files[wanted.file], places);
    if (!local)
      return absl::InvalidArgumentError("is not fetched. Download it, and add --ref ADDRESS=FILE");
    std::string& file = files[wanted.address] = local->string();
    // Addresses often leave the ending out.
    std::error_code missing;
    if (!std::filesystem::is_regular_file(file, missing) &&
        std::filesystem::exists(file + ".json", missing))
      file += ".json";
    ASSIGN_OR_RETURN(texts[wanted.address], ReadSchemaFile(file));
    return texts[wanted.address];
  };
  RETURN_IF_ERROR(Schema::Compile(first, load).status());
  if (texts.size() == 1) return first;
  return nlohmann::json{{kBundleName, texts}}.dump(-1, ' ', false,
                                                   nlohmann::json::error_handler_t::replace);
}

}  // namespace values
