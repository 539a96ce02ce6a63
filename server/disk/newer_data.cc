// SPDX-License-Identifier: Apache-2.0

#include "server/disk/newer_data.h"

#include "base/file.h"
#include "base/status.h"
#include "base/version.h"
#include "server/disk/directory_format.h"
#include "store/log/raft_log_recovery.h"

namespace server {

absl::Status CheckNoNewerData(const std::string& data_dir) {
  RETURN_IF_ERROR(base::CheckFormatKnown("data directory " + data_dir, StatedFormat(data_dir)));
  base::PosixFileSystem files;
  return store::CheckNoNewerSegment(&files, data_dir + "/log");
}

}  // namespace server
