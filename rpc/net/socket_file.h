// SPDX-License-Identifier: Apache-2.0
//
// socket_file.h: addresses that are files instead of host and port: "unix:path".
//
// Threads: any.

#pragma once

#include <sys/un.h>

#include <string_view>

#include "absl/status/statusor.h"

namespace rpc {

inline bool IsSocketFile(std::string_view address) { return address.starts_with("unix:"); }

// The path in an address for which IsSocketFile is true.
std::string_view SocketFilePath(std::string_view address);

// Errors: InvalidArgument if the path is too long for the kernel.
absl::StatusOr<sockaddr_un> SocketFileAddress(std::string_view path);

}  // namespace rpc
