// SPDX-License-Identifier: Apache-2.0
//
// directory_format.h: the format that a data directory states.
//
// The directory has an empty file `format-N`. The number is in the name, so no damaged byte can
// change it. The file is durable before anything of format N is written.
//
// The release of format 1 does not look for that file, and would take newer data for damage. But it
// exits before it reads anything if it cannot open `lock` as a file. So from format 2 on, `lock` is
// a directory, and the locked file is inside it.
//
// Threads: one at a time for a directory. Errors: those of the disk.

#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/version.h"

namespace server {

// The highest format that the directory states. Format 1 if it states none or does not exist.
base::Format StatedFormat(const std::string& directory);

// The file that a process must lock to use the directory.
std::string LockPathIn(const std::string& directory);

// Makes the directory state `format`, durably. Completes an earlier call that a crash interrupted.
// Requires: the caller holds the lock, which it keeps; `format` is not below StatedFormat.
absl::Status StateFormat(const std::string& directory, base::Format format);

// The paths of the files `format-N`.
std::vector<std::string> FormatFilesIn(const std::string& directory);

}  // namespace server
