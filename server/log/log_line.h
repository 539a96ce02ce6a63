// SPDX-License-Identifier: Apache-2.0
//
// log_line.h: the form of a log line.
//
// The program logs texts like `state lost member=a error="disk full"`: first what happened, then
// keys with values. As JSON that is
// {"level":"error","ts":"...","caller":"app.cc:12","msg":"state lost","member":"a","error":"disk
// full"}. Values are texts, because the digits of an id in hex can look like a number. A key with a
// hyphen is the name of a flag, and its value may be a number, as in etcd's log.
//
// Threads: any.

#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"

namespace server {

enum class LogFormat { kConsole, kJson };
enum class LogLevel { kInfo, kWarn, kError, kFatal };

struct LogRecord {
  LogLevel level = LogLevel::kInfo;
  absl::Time at;
  // The place in the code, "app.cc:12".
  std::string caller;
  std::string text;
};

// Returns the line without a newline at its end. It is UTF-8, and has no control characters other
// than the tabs between the columns.
std::string FormatLogLine(LogFormat format, const LogRecord& record);

struct LogText {
  std::string event;
  std::vector<std::pair<std::string, std::string>> values;
};

// Takes a text apart. Words after a value that have no key belong to that value.
LogText ParseLogText(std::string_view text);

}  // namespace server
