// SPDX-License-Identifier: Apache-2.0

#include "server/config/log_settings.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "nlohmann/json.hpp"
#include "server/config/invalid.h"

namespace server {
namespace {

// As good as no limit. MiB and days do not overflow when they become bytes and seconds.
constexpr uint64_t kRotationNumberMax = UINT32_MAX;

}  // namespace

absl::Status LogSettings::Validate() const {
  static const std::set<std::string> kLevels = {"debug", "info", "warn", "error", "panic", "fatal"};
  if (kLevels.count(level) == 0) {
    return Invalid("log-level", "it must be debug, info, warn, error, panic or fatal");
  }
  if (format != "json" && format != "console") {
    return Invalid("log-format", absl::StrCat("unknown log format: ", format,
                                              ", supported values json, console"));
  }
  if (outputs.empty()) return Invalid("log-outputs", "at least one output is needed");
  if (outputs.size() > 1 && std::count(outputs.begin(), outputs.end(), "default") > 0) {
    return Invalid("log-outputs", "'default' cannot be combined with other outputs");
  }
  static const std::set<std::string> kNoFiles = {"default", "stderr", "stdout", "systemd/journal"};
  if (rotate && (outputs.size() != 1 || kNoFiles.count(outputs[0]) > 0)) {
    return Invalid("enable-log-rotation", "--log-outputs must name exactly one file");
  }
  if (rotate && rotation.size_max_mib == 0) {
    return Invalid("log-rotation-config-json", "maxsize must be at least 1");
  }
  return absl::OkStatus();
}

absl::StatusOr<LogRotation> ParseLogRotation(std::string_view text) {
  const auto json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return absl::InvalidArgumentError("it is not a JSON object");
  LogRotation rotation;
  for (const auto& [written, value] : json.items()) {
    // As in Go, the case of a key does not matter.
    const std::string key = absl::AsciiStrToLower(written);
    const auto number = [&, &given = value](uint64_t* field) {
      if (!given.is_number_unsigned()) {
        return absl::InvalidArgumentError(absl::StrCat(key, " is not a whole number"));
      }
      *field = std::min(given.get<uint64_t>(), kRotationNumberMax);
      return absl::OkStatus();
    };
    absl::Status status;
    if (key == "maxsize") {
      status = number(&rotation.size_max_mib);
    } else if (key == "maxage") {
      status = number(&rotation.days_max);
    } else if (key == "maxbackups") {
      status = number(&rotation.files_max);
    } else if (key == "localtime" || key == "compress") {
      if (!value.is_boolean()) {
        return absl::InvalidArgumentError(absl::StrCat(key, " is not true or false"));
      }
      (key == "compress" ? rotation.compress : rotation.local_time) = value.get<bool>();
    } else {
      rotation.unknown_keys.push_back(base::Quoted(written));
    }
    if (!status.ok()) return status;
  }
  // As in etcd, 0 means the default.
  if (rotation.size_max_mib == 0) rotation.size_max_mib = LogRotation().size_max_mib;
  return rotation;
}

}  // namespace server
