// SPDX-License-Identifier: Apache-2.0
//
// object_name.h: tells the names of objects (object_store.h) from those of other people's files.
//
// Threads: any.

#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace server::archive {

// No part of a name is empty or begins with '.', so a name cannot leave the archive.
bool IsObjectName(std::string_view name);

// What follows `prefix` in `key`, if that is the name of an object.
std::optional<std::string> NameBelow(std::string_view prefix, std::string_view key);

// Errors: InvalidArgument.
absl::Status CheckObjectName(const std::string& name);
// The empty folder is the whole archive.
absl::Status CheckFolderName(const std::string& folder);

}  // namespace server::archive
