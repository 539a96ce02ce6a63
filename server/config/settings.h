// SPDX-License-Identifier: Apache-2.0
//
// settings.h: makes a configuration of settings, wherever they come from.
//
// Threads: any.
// Errors: InvalidArgument; the text names the setting.

#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/config/flag.h"
#include "server/config/flags.h"

namespace server {

// The value without the spaces and line ends around it, unless they matter.
std::string TrimmedValue(const Setting& setting);

// Of two settings for one flag, the later one counts. The configuration is adjusted (adjust.h), but
// not validated.
absl::StatusOr<CommandLine> ApplySettings(const std::vector<Setting>& settings);

}  // namespace server
