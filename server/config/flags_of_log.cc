// SPDX-License-Identifier: Apache-2.0

#include "absl/strings/ascii.h"
#include "base/status.h"
#include "server/config/flag_value.h"

namespace server {
namespace {

// Accepts WARN and warning too, as etcd does.
FlagValue SetLevel() {
  return {FlagKind::kText, [](const std::string& value, Config* config) {
            const std::string level = absl::AsciiStrToLower(value);
            config->log.level = level == "warning" ? "warn" : level == "dpanic" ? "panic" : level;
            return absl::OkStatus();
          }};
}

FlagValue SetDebug() {
  return {FlagKind::kBool, [](const std::string& value, Config* config) -> absl::Status {
            ASSIGN_OR_RETURN(const bool debug, ParseBool(value));
            if (debug) config->log.level = "debug";
            return absl::OkStatus();
          }};
}

FlagValue SetRotation() {
  return {FlagKind::kText, [](const std::string& value, Config* config) -> absl::Status {
            if (value.empty()) return absl::OkStatus();
            ASSIGN_OR_RETURN(config->log.rotation, ParseLogRotation(value));
            return absl::OkStatus();
          }};
}

}  // namespace

std::vector<Flag> LogFlags() {
  const std::string kGroup = "Log";
  return {
      {"log-level", kGroup, "level", "info",
       "debug, info, warn, error, panic or fatal. While the server runs, the signal USR1 changes "
       "the "
       "level to debug, and USR2 changes it back.",
       SetLevel()},
      {"debug", kGroup, "bool", "false", "The same as --log-level=debug.", SetDebug()},
      {"log-format", kGroup, "json|console", "json",
       "json: one JSON object per line. console: time, level, place in the code and text, "
       "separated "
       "by tabs.",
       SetText({&Config::log, &LogSettings::format})},
      {"log-outputs", kGroup, "names", "default",
       "Where the log goes: default (stderr), stderr, stdout, systemd/journal, or paths of files, "
       "separated by commas.",
       SetTexts({&Config::log, &LogSettings::outputs})},
      {"enable-log-rotation", kGroup, "bool", "false",
       "Replaces the log file by a new one when it is full. Needs exactly one file in "
       "--log-outputs.",
       SetBool({&Config::log, &LogSettings::rotate})},
      {"log-rotation-config-json", kGroup, "JSON",
       "{\"maxsize\": 100, \"maxage\": 0, \"maxbackups\": 0, \"localtime\": false, \"compress\": "
       "false}",
       "maxsize: the size of a full file in MiB. maxage: the days after which old files are "
       "deleted. "
       "maxbackups: how many old files are kept. 0 means no limit. localtime: the names of old "
       "files "
       "have the local time. compress: old files are compressed with gzip.",
       SetRotation()},
  };
}

}  // namespace server
