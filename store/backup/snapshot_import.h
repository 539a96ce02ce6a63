// SPDX-License-Identifier: Apache-2.0
//
// snapshot_import.h: converts an etcd snapshot file into a state of this store.
//
// Threads: one.
// Errors:  DataLoss for an invalid file; FailedPrecondition for one that must not be served.

#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/progress.h"
#include "base/version.h"
#include "store/ancestry/ancestry.h"
#include "store/bolt/bolt_reader.h"
#include "store/engine/engine.h"
#include "store/members/cluster_record.h"
#include "store/versions/values.h"

namespace store {

struct ImportOptions {
  // The members of the new cluster. Those in the file are ignored.
  std::vector<Member> members;
  raft::Configuration configuration;
  // The ids that the cluster must never use again, and its alarms.
  std::set<uint64_t> removed;
  std::vector<Alarm> alarms;
  // The position of the new state.
  raft::LogPosition position;
  // Added to the highest revision that is known. So the revisions that clients have seen after the
  // snapshot was taken are not used again for other changes.
  int64_t bump_revision = 0;
  // Marks all revisions in the file as compacted, so that watchers notice the restore.
  bool mark_compacted = false;
  // Users and roles are imported, but authentication is off.
  bool accept_auth_off = false;
  // That of KvMachineOptions.
  size_t apart_bytes_min = kApartBytesMin;
  // The state gets at least this format, and that of the cluster which has saved the file.
  base::Format format = base::kUnstatedFormat;
  // That of SortedSpool.
  std::string spool_path;
  // See first_state.h. 0: the hash of the content.
  uint64_t first_state = 0;
  base::OnProgress on_progress = base::IgnoreProgress;
  // For SuccessorOf. Without an origin, the history counts as restored.
  Ancestry known;
};

struct Imported {
  int64_t revision = 0;
  int64_t compact_revision = 0;
  uint64_t changes = 0;
  uint64_t leases = 0;
  uint64_t users = 0;
  uint64_t roles = 0;
  // That of the new state.
  base::Format format = base::kUnstatedFormat;
  // The file states no format, and has got the newest one because of its size.
  bool is_raised = false;
  Ancestry ancestry;
};

// Writes the state into `engine`, which must be empty, and flushes it.
absl::StatusOr<Imported> ImportSnapshot(const bolt::FileReader& file, const ImportOptions& options,
                                        Engine* engine);

// The values that `etcdutl snapshot status` prints.
struct SnapshotSummary {
  uint32_t hash = 0;
  int64_t revision = 0;
  // The number of live keys.
  uint64_t total_keys = 0;
  std::string version;
};
absl::StatusOr<SnapshotSummary> SummarizeSnapshot(const bolt::FileReader& file);

}  // namespace store
