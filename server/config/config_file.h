// SPDX-License-Identifier: Apache-2.0
//
// config_file.h: reads the file of --config-file, YAML or JSON, with etcd's keys.
//
// The keys are the names of the flags, in any case. The TLS files are in sections of their own
// (client-transport-security, peer-transport-security). The flag decides how a value is read, so
// quotes never matter. An empty value is the default. yaml_tree.h has the limits of the file.
//
// Threads: any.
// Errors: InvalidArgument; the text names the line and the key.

#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/config/flag.h"

namespace server {

struct ConfigFile {
  // In the order of the file, with values as on the command line.
  std::vector<Setting> settings;
  // Log lines about the parts of the file that do not count.
  std::vector<std::string> warnings;
};

absl::StatusOr<ConfigFile> ReadConfigFile(const std::string& text);

}  // namespace server
