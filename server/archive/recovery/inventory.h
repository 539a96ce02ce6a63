// SPDX-License-Identifier: Apache-2.0
//
// inventory.h: finds the moments that an archive can restore.
//
// Threads: one.
// Errors:  those of the store; NotFound if there is no archive; base::NewerDataError.

#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/age/keys.h"
#include "base/progress.h"
#include "server/archive/layout/sealed.h"

namespace server::archive {

// Each moment from the first backup to `end` can be restored.
struct Window {
  std::vector<Manifest> backups;
  Point end;
};

struct Inventory {
  // Oldest first.
  std::vector<Window> windows;
  // Missing and damaged objects, and a newest log without a full backup.
  std::vector<absl::Status> faults;
  Link head;
  // VerifyArchive has found a fault in the newest full backup, or in the log after it.
  bool needs_backup = false;
};

// Reads only the manifests, the header at the end of each run, and the names after the last backup.
absl::StatusOr<Inventory> ListArchive(ObjectStore* store);

// Limits the rate of VerifyArchive, which calls it for each log object and each piece of a backup.
using Pace = std::function<absl::Status(uint64_t bytes, bool is_request)>;

// Reads and checks every object. Without identities, encrypted ones are checked by their checksums.
absl::StatusOr<Inventory> VerifyArchive(ObjectStore* store,
                                        const std::vector<age::Identity>& identities,
                                        const base::OnProgress& on_progress,
                                        const Pace& pace = nullptr);

}  // namespace server::archive
