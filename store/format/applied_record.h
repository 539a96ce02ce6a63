// SPDX-License-Identifier: Apache-2.0
//
// applied_record.h: the position and the counters of the state. Every batch writes this record.
//
// Family `applied`, name "position":
//   | index 8 | term 8 | revision 8 | compact revision 8 | compacted at 8 | live bytes 8 | hash 8 |
//   | digest index 8 | digest hash 8 | written 8 | size offset 8 | retained bytes 8 |
//   | policy bytes 8 |
//   (The first version ended before "written". Of the last two, zeros at the end are left out.)

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "store/format/keys.h"

namespace store {

inline constexpr std::string_view kPositionName = "position";
// The revision up to which this member has deleted old versions. Not replicated.
inline constexpr std::string_view kDroppedToName = "dropped_to";

struct AppliedRecord {
  raft::LogPosition applied;
  int64_t revision = kEmptyStoreRevision;
  int64_t compact_revision = kNeverCompacted;
  // The store's revision when the compaction to compact_revision was applied. Each later change
  // copies the version that it replaces into `kept`, if that version must be kept.
  int64_t compacted_at = 0;
  // The size of the keys and values of all live datums.
  int64_t live_bytes = 0;
  // The size of all changes since the store was empty.
  int64_t written_bytes = 0;
  // What size_bytes() adds to the other sizes. A compaction sets it to live_bytes
  // at that time, minus the size of all changes up to the compact revision.
  int64_t size_offset = 0;
  // The size of the retained history (store/retention).
  int64_t retained_bytes = 0;
  // The size of the policies and proposals (store/policy).
  int64_t policy_bytes = 0;
  // A hash of everything applied since the store was empty. Equal on all members at the same index.
  uint64_t state_hash = 0;
  // The state hash at the newest multiple of raft::kDigestInterval.
  raft::StateDigest digest;

  // The logical size of the store: the versions above the compact revision, and the older ones that
  // are still needed. (All versions that were live when the store was compacted count as needed.)
  // It does not depend on the files on disk, so it is equal on all members.
  int64_t size_bytes() const { return written_bytes + size_offset + retained_bytes + policy_bytes; }

  friend bool operator==(const AppliedRecord&, const AppliedRecord&) = default;
};

std::string EncodeAppliedRecord(const AppliedRecord& record);
// Errors: DataLoss; base::NewerDataError for a longer record.
absl::StatusOr<AppliedRecord> DecodeAppliedRecord(std::string_view bytes);

}  // namespace store
