// SPDX-License-Identifier: Apache-2.0
//
// new_cluster.h: makes a state the first one of a new cluster. It changes only a few records, so
// its time does not depend on the size of the state.
//
// Threads: one.
// Errors:  those of the engine's reads; InvalidArgument for a bump that is too large.

#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/backup/snapshot_import.h"
#include "store/format/applied_record.h"
#include "store/versions/pending_writes.h"

namespace store {

// The log position of every restored state. There are no entries before it.
inline constexpr raft::LogPosition kFirstPosition{raft::Term(1), raft::Index(1)};

// The two steps that an import shares with BeginCluster.
absl::StatusOr<Ancestry> BeginIncarnation(const ImportOptions& options, const Ancestry& parent,
                                          AppliedRecord* numbers, PendingWrites* pending);
void WriteCluster(const ImportOptions& options, PendingWrites* pending);

// Replaces the members and the position of the state in `engine`, and flushes. The result is that
// of a backup and its import. `lineage` is kept for ReadLineage. Does nothing the second time.
// Requires: a KvMachine has flushed the state; options.first_state is set.
absl::StatusOr<Imported> BeginCluster(const ImportOptions& options, std::string_view lineage,
                                      Engine* engine);

// Empty if BeginCluster has not made this cluster. The record is not part of the state hash, and
// builds that do not know it ignore it.
absl::StatusOr<std::string> ReadLineage(const Reader& state);

// Errors: also DataLoss.
absl::StatusOr<AppliedRecord> ReadAppliedRecord(const Reader& state);

}  // namespace store
