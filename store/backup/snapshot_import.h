// SPDX-License-Identifier: Apache-2.0
//
// snapshot_import.h: converts an etcd snapshot file into a state of this store.
//
// The file has only versions; the state also has links to the versions that they replaced. So the
// changes above the compact revision are written as if they were applied. The result is compared
// with the file.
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
#include "base/version.h"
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
  // Added to the revision. So the revisions that clients have seen after the snapshot was taken are
  // not used again for other changes.
  int64_t bump_revision = 0;
  // Marks all revisions in the file as compacted, so that watchers notice the restore.
  bool mark_compacted = false;
  // Users and roles are imported, but authentication is off.
  bool accept_auth_off = false;
  // That of KvMachineOptions.
  size_t apart_bytes_min = kApartBytesMin;
  // The path of a temporary file. It is needed for more than a few megabytes.
  std::string spool_path;
  // See first_state.h. 0: the hash of the content.
  uint64_t first_state = 0;
  // Called after each few megabytes. First all changes are read, and then most keys are written. An
  // error ends the import.
  std::function<absl::Status(uint64_t changes_read, uint64_t keys_written)> proceed;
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
