// SPDX-License-Identifier: Apache-2.0
//
// syntax.h: checks the syntax of JSON and YAML files.
//
// Threads: any.

#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace client {

// The end of `path` gives the language. Other files and empty ones pass.
// Errors: InvalidArgument, "PATH:LINE: cause". It does not quote the file, which may have secrets.
absl::Status CheckSyntax(const std::string& path, std::string_view content);

}  // namespace client
