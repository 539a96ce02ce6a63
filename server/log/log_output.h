// SPDX-License-Identifier: Apache-2.0
//
// log_output.h: the places where log lines go (--log-outputs).
//
// Threads: one. Errors while writing are ignored, because there is no place to report them.

#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/config/log_settings.h"
#include "server/log/log_line.h"

namespace server {

struct LogLine {
  LogLevel level = LogLevel::kInfo;
  absl::Time at;
  std::string text;  // without newline
};

class LogOutput {
 public:
  virtual ~LogOutput() = default;
  virtual void Write(const std::vector<LogLine>& lines) = 0;
};

// Writes to a descriptor, which it does not close. May block.
std::unique_ptr<LogOutput> WriteLogTo(int descriptor);

// Errors: InvalidArgument if a file cannot be opened, or if systemd's journal does not run.
absl::StatusOr<std::vector<std::unique_ptr<LogOutput>>> OpenLogOutputs(const LogSettings& settings);

// Writes all bytes, or gives up after an error.
void WriteAll(int descriptor, const std::string& text);
// The lines with their newlines.
std::string TextOf(const std::vector<LogLine>& lines);

}  // namespace server
