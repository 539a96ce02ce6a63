// SPDX-License-Identifier: Apache-2.0
//
// snapshot.h: what the commands for backups share with those for archives.
//
// Threads: the main thread.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "client/ctl/arguments.h"
#include "client/ctl/progress.h"
#include "server/backups/restore.h"

namespace client {

// Work on a smaller file is over before anybody reads its progress.
inline constexpr uint64_t kShownBytesMin = 8 << 20;

// A bar that appears when the size of the file is known.
class FileProgress {
 public:
  explicit FileProgress(std::string label) : label_(std::move(label)) {}

  void Update(uint64_t bytes, uint64_t all_bytes);
  void Finish();

 private:
  const std::string label_;
  std::optional<ProgressBar> bar_;
};

// Without the identities. Errors: InvalidArgument.
absl::StatusOr<server::RestoreOptions> RestoreOptionsOf(const SnapshotArguments& wanted);

}  // namespace client
