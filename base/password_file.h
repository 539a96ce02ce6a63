// SPDX-License-Identifier: Apache-2.0
//
// password_file.h: reads a password from a file. The server and datumctl must find the same
// password in the same file.
//
// Threads: any.

#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace base {

// Returns the only line that is not empty. `path` may be a pipe.
// Errors: those of the disk; InvalidArgument if it is not clear what the password is. No error
// shows any of the content.
absl::StatusOr<std::string> ReadPasswordFile(const std::string& path);

}  // namespace base
