// SPDX-License-Identifier: Apache-2.0

#include "server/disk/noted_revision.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "proto/start.pb.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/lost_promises.h"
#include "server/disk/trail_file.h"

namespace server {

std::vector<std::string> DataFoldersIn(const std::string& data_dir) {
  std::vector<std::string> folders = {data_dir};
  for (const std::string& name : NamesIn(data_dir)) {
    if (name.starts_with("set-aside-")) folders.push_back(absl::StrCat(data_dir, "/", name));
  }
  return folders;
}

int64_t NotedRevision(const std::string& data_dir) {
  base::PosixFileSystem files;
  int64_t highest = 0;
  for (const std::string& folder : DataFoldersIn(data_dir)) {
    highest = std::max(highest, ReadTrailFile(folder).revision());
    const auto promises = PeekPromises(&files, folder);
    datum::start::Notes notes;
    if (!promises.ok() || !notes.ParseFromString((*promises)->notes())) continue;
    highest =
        std::max({highest, notes.roster().ancestry().highest_revision(),
                  (*promises)->identity().value_or(datum::disk::Identity()).restored_revision()});
  }
  return highest;
}

}  // namespace server
