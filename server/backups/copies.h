// SPDX-License-Identifier: Apache-2.0
//
// copies.h: finds the members' data in data directories, also data that was set aside, and tells
// which copies are the newest. `datumctl inspect` shows the result.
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
  // The time of the last write, in milliseconds since 1970. 0 if it is not known.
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

// Reads the member's data in `data_dir`, but no data that is set aside there.
Copy CopyIn(const std::string& data_dir);

// Reads the member's data in `data_dir`, and all data that is set aside there. It changes no file.
// The files of a member that serves may change meanwhile, and then look damaged.
// Errors: those of listing the directory.
absl::StatusOr<std::vector<Copy>> FindCopies(const std::string& data_dir);

// The copies that no other copy is known to supersede. Only an operator can choose among several.
std::vector<const Copy*> NewestCopies(const std::vector<Copy>& copies);

}  // namespace server
