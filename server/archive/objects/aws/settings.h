// SPDX-License-Identifier: Apache-2.0
//
// settings.h: AWS's environment variables, and the profile in its shared files.
//
// Threads: any.

#pragma once

#include <initializer_list>
#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace server::aws {

// The first of these variables that is not empty, or `otherwise`.
std::string Variable(std::initializer_list<const char*> names, const std::string& otherwise = "");

using Profile = std::map<std::string, std::string>;

// Reads the profile that AWS_PROFILE names from both files. Missing files are empty.
// Errors: those of the disk; FailedPrecondition if the named profile is in neither.
absl::StatusOr<Profile> ReadProfile();

// The host of one of AWS's own services.
std::string HostOf(const std::string& service, const std::string& region);

}  // namespace server::aws
