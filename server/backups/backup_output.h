// SPDX-License-Identifier: Apache-2.0
//
// backup_output.h: where the bytes of a backup go: into a file or to standard output.
//
// Threads: one at a time.
// Errors:  those of the disk or pipe; DataLoss if the bytes are not a whole backup.

#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/age/keys.h"

namespace server {

struct BackupTarget {
  bool is_standard_output() const { return path == "-"; }

  std::string path;
  // Empty: the backup is not encrypted.
  std::vector<age::Recipient> recipients;
};

class BackupOutput {
 public:
  virtual ~BackupOutput() = default;

  virtual absl::Status Add(std::string_view bytes) = 0;
  // The backup is whole only if this succeeds.
  virtual absl::Status Complete() = 0;
};

// For standard output, the process ignores SIGPIPE from then on, so that it can clean up.
// Errors: also InvalidArgument for a terminal.
absl::StatusOr<std::unique_ptr<BackupOutput>> OpenBackupOutput(const BackupTarget& target);

}  // namespace server
