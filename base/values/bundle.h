// SPDX-License-Identifier: Apache-2.0
//
// bundle.h: reads a schema and the local files that it refers to, and makes one text of them.
//
// Threads: any. Errors: those of Schema::Compile, and of the disk.

#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace values {

// A relative $ref is beside the file that has it. `places` has the local file or folder for the
// beginning of other addresses. A schema that needs no other file stays as it is.
absl::StatusOr<std::string> BundleSchema(const std::string& path,
                                         const std::map<std::string, std::string>& places);

}  // namespace values
