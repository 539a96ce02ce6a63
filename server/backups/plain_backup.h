// SPDX-License-Identifier: Apache-2.0
//
// plain_backup.h: makes a backup readable that may be encrypted.
//
// Its readers jump between pages, so they need a decrypted copy. The copy has no name, and is gone
// with the process, also after a kill.
//
// Threads: any.

#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/age/keys.h"

namespace server {

// $TMPDIR, or else the system's directory for large temporary files.
std::string TemporaryDirectory();

// The path of a new directory there, which is deleted with the last copy of the result.
absl::StatusOr<std::shared_ptr<const std::string>> MakeScratchDirectory();

// Calls `read` with `path`, or with a decrypted copy on the disk of the path `destination`.
// Errors: those of `read`, which then name `path`; Unauthenticated; DataLoss; those of the disks.
absl::Status WithPlainBackup(const std::string& path, const std::vector<age::Identity>& identities,
                             const std::string& destination,
                             absl::FunctionRef<absl::Status(const std::string& plain)> read);

}  // namespace server
