// SPDX-License-Identifier: Apache-2.0
//
// inspection.h: reads the facts of a data directory. It changes no file.
//
// Threads: any. Errors: those of the disk.

#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "server/start/facts.h"

namespace server::start {

// Without a slash at the end.
std::string AbsolutePath(const std::string& path);

// It reads the identity from meta-copy. If that file is missing, the directory seems to have no
// member.
absl::StatusOr<Directory> InspectDirectory(const std::string& data_dir);

// Requires: the member is the only voter of its roster.
absl::StatusOr<UnnotedEntries> InspectLog(const std::string& data_dir);

}  // namespace server::start
