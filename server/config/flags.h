// SPDX-License-Identifier: Apache-2.0
//
// flags.h: reads the command line and the environment. The flags have etcd's names.
//
// A flag is "--f=v", "--f v" or "-f=v". If a flag is given twice, the last value counts.
// Environment variables such as ETCD_LISTEN_CLIENT_URLS set flags that the command line does not
// set. With --config-file, only that file counts (config_file.h).
//
// Errors: InvalidArgument; the text names the flag and the values that it takes.

#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/config/config.h"

namespace server {

// The version of etcd's API that Datum reports. Clients read it to decide which features to use.
inline constexpr char kApiVersion[] = "3.7.4";
inline constexpr char kClusterVersion[] = "3.7";

struct CommandLine {
  enum class Action { kServe, kHelp, kVersion };
  Action action = Action::kServe;
  Config config;
  // The names of the flags that were given.
  std::set<std::string> given;
  // The given flags that are accepted but have no effect.
  std::vector<std::string> without_effect;
  // Log lines about other settings that are ignored or replaced. They contain no secret.
  std::vector<std::string> warnings;
};

// All variables, by their names.
using Environment = std::map<std::string, std::string>;

// `arguments` do not contain the program's name.
absl::StatusOr<CommandLine> ParseCommandLine(const std::vector<std::string>& arguments,
                                             const Environment& environment);
// The same for the content of a configuration file.
absl::StatusOr<CommandLine> ParseConfigFile(const std::string& text);

std::string HelpText();
std::string VersionText(std::string_view commit);

// Starts glog with this log level. server/log/logger.h then writes the lines.
void StartLog(const char* program, const std::string& level);
// Changes the log level while the program runs. Threads: one at a time.
void SetLogLevel(const std::string& level);

}  // namespace server
