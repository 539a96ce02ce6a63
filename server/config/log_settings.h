// SPDX-License-Identifier: Apache-2.0
//
// log_settings.h: what the log contains, and where it goes.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace server {

// The limits at which a log file is replaced by a new one, and old files are deleted. 0 means no
// limit, except for size_max_mib.
struct LogRotation {
  uint64_t size_max_mib = 100;
  uint64_t days_max = 0;
  uint64_t files_max = 0;
  // The names of old files have the local time instead of UTC.
  bool local_time = false;
  // Old files are compressed with gzip.
  bool compress = false;
  // Keys of the JSON that mean nothing, quoted for the log.
  std::vector<std::string> unknown_keys;
};

struct LogSettings {
  // debug, info, warn, error, panic or fatal.
  std::string level = "info";
  // json or console.
  std::string format = "json";
  // "default" (stderr), "stderr", "stdout", "systemd/journal", or paths of files.
  std::vector<std::string> outputs = {"default"};
  bool rotate = false;
  LogRotation rotation;

  // Errors: InvalidArgument; the text names the flag.
  absl::Status Validate() const;
};

// Reads --log-rotation-config-json. Errors: InvalidArgument.
absl::StatusOr<LogRotation> ParseLogRotation(std::string_view json);

}  // namespace server
