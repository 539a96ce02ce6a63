// SPDX-License-Identifier: Apache-2.0
//
// trail_file.h: the file log/trail. After a crash, only this file tells which entries of the log
// were committed. It is not synced: an older trail is still true, and a torn one counts as none.
//
// Threads: any, but one writer.

#pragma once

#include <string>

#include "absl/status/status.h"
#include "store/ancestry/trail.h"

namespace server {

// Empty if the file is missing or damaged.
store::Trail ReadTrailFile(const std::string& data_dir);

// Writes in place, so that a full disk is no obstacle. Errors: those of the disk.
absl::Status WriteTrailFile(const std::string& data_dir, const store::Trail& trail,
                            bool sync = false);

}  // namespace server
