// SPDX-License-Identifier: Apache-2.0
//
// text_file.h: reads a small file of keys or settings, as editors save it.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace base {

// Drops a byte order mark. Of UTF-16, which PowerShell writes, it keeps ASCII and turns the rest
// into '?'. Each line ends with "\n" alone. `path` may be a pipe.
// Errors: those of the disk; InvalidArgument above `bytes_max`.
absl::StatusOr<std::string> ReadTextFile(const std::string& path, size_t bytes_max);

// The two steps of ReadTextFile.
absl::StatusOr<std::string> ReadSmallFile(const std::string& path, size_t bytes_max);
std::string PlainText(std::string bytes);

}  // namespace base
