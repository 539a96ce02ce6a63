// SPDX-License-Identifier: Apache-2.0

#include "server/disk/newer_data.h"

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/status.h"
#include "base/version.h"
#include "server/disk/directory_format.h"
#include "server/disk/etcd_directory.h"
#include "store/engine/rocks_engine.h"
#include "store/log/raft_log_recovery.h"

namespace server {

absl::Status CheckNoNewerData(const std::string& data_dir) {
  RETURN_IF_ERROR(base::CheckFormatKnown("data directory " + data_dir, StatedFormat(data_dir)));
  for (const std::string& name : NamesIn(data_dir)) {
    if (!name.starts_with("state-")) continue;
    RETURN_IF_ERROR(store::RocksEngine::CheckNotNewer(absl::StrCat(data_dir, "/", name)));
  }
  base::PosixFileSystem files;
  return store::CheckNoNewerSegment(&files, data_dir + "/log");
}

}  // namespace server
