// SPDX-License-Identifier: Apache-2.0
//
// records.h: makes a cluster and its archive remember each other.
//
// The ancestry gets the archive's id and highest revision, and the archive gets each --restore-id
// that was used. The URL is in each data directory, because members may mount a share differently.
//
// Threads: one at a time.
// Errors:  those of the store and the disk.

#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "server/archive/writer/ownership.h"

namespace server::archive {

struct RecordsOptions {
  std::string url;
  std::string data_dir;
  // The restore ids in the data directory. Before format 7, the ancestry has none.
  std::vector<std::string> restore_ids;
  // server::ChangeAncestry.
  std::function<absl::Status(absl::FunctionRef<void(store::Ancestry*)>)> change_ancestry;
};

class Records {
 public:
  Records(RecordsOptions options, std::string data_dir_uuid, ObjectStore* store);

  // False for an incarnation's first archive, and if this member has got a new URL.
  bool HadArchive(const store::Ancestry& ancestry) const;

  // Saves that the timeline's log differs from this member's. The entry that proves this may be
  // released later.
  absl::Status NoteFork(const Link& head, uint32_t timeline) {
    return WriteFile(head.archive_id() + timeline);
  }
  bool HasFork(const Link& head, uint32_t timeline) const {
    return fork_ == head.archive_id() + timeline;
  }

  // Writes what is missing. Requires: the cluster owns the archive.
  absl::Status Update(const Link& head, const Facts& facts, bool leads);

 private:
  absl::Status WriteFile(uint64_t fork);
  absl::Status NoteRestore(const std::string& restore_id);

  const RecordsOptions options_;
  const std::string data_dir_uuid_;
  ObjectStore* const store_;
  std::optional<std::string> last_url_;
  uint64_t fork_ = 0;
  // The restore ids that were written during this run. After a gap, the archive may have lost them.
  uint64_t run_id_ = 0;
  std::set<std::string> noted_;
};

}  // namespace server::archive
