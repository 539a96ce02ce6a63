// SPDX-License-Identifier: Apache-2.0
//
// copies.h: finds the copies of data in data directories, and tells which are the newest.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "store/ancestry/ancestry.h"
#include "store/ancestry/trail.h"

namespace store {
struct AuthView;
}

namespace server {

struct Copy {
  std::string path;
  // The fields from `revision` on are only valid if this is OK.
  absl::Status read;
  std::string member;
  uint64_t cluster_id = 0;
  store::Ancestry ancestry;
  store::Trail trail;
  // See datum.start.Notes.
  bool has_forked = false;
  int64_t revision = 0;
  // The last entry. All entries in the log count.
  uint64_t term = 0;
  uint64_t index = 0;
  // Of the last write, in milliseconds since 1970. 0 if it is not known.
  int64_t time_ms = 0;
  // The uuids of the directories of its cluster.
  std::vector<std::string> directories;
  // The names of its cluster's voters.
  std::vector<std::string> voters;
  bool has_authentication = false;
  std::shared_ptr<const store::AuthView> users;
  // See SavedMember.
  std::string damage;
};

// Only the member in that directory.
Copy CopyIn(const std::string& data_dir);

// The member in that directory, and those that are set aside there. It changes no file.
// The files of a member that serves may change meanwhile, and then look damaged.
// Errors: those of listing the directory.
absl::StatusOr<std::vector<Copy>> FindCopies(const std::string& data_dir);

// Those that no other copy is known to supersede. Only an operator can choose among several.
std::vector<const Copy*> NewestCopies(const std::vector<Copy>& copies);

}  // namespace server
