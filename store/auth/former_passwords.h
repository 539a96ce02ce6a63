// SPDX-License-Identifier: Apache-2.0
//
// former_passwords.h: the hashes of the passwords that root has had. They let a member tell a stale
// --root-password-file from one with a new password.
//
// One record in the family `auth` has them, one on each line, and the newest first.
//
// Threads: those of the arguments. Errors: those of the engine's reads.

#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "store/versions/pending_writes.h"

namespace store {

inline constexpr std::string_view kFormerPasswordsName = "formerRootPasswords";
// A new password in the file costs one run of bcrypt for each.
inline constexpr size_t kFormerPasswordsMax = 16;

absl::StatusOr<std::vector<std::string>> ReadFormerPasswords(const Reader& state);

// Does nothing before kFormatOfFormerPasswords.
absl::Status AddFormerPassword(const std::string& hash, PendingWrites* pending);

}  // namespace store
