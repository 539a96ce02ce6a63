// SPDX-License-Identifier: Apache-2.0

#include "store/entry_hash.h"

#include "base/crc32c.h"
#include "store/format/errors.h"

namespace store {
namespace {

// True if the writes to this family are part of the state hash. These are equal on all members. The
// other families repeat the same data, or depend on the progress of background work.
bool IsHashed(Family family) {
  return family == Family::kRevision || family == Family::kLease || family == Family::kLeaseKey ||
         family == Family::kAuth || family == Family::kApplied || family == Family::kValue ||
         family == Family::kRetained;
}

}  // namespace

StateHash BeginEntryHash(const AppliedRecord& numbers, const raft::Entry& entry,
                         const absl::Status& result) {
  StateHash hash(numbers.state_hash);
  hash.Fold(entry.index.value());
  hash.Fold(entry.term.value());
  // kAnswerTooLarge depends on this member's flags, so it is not part of the hash.
  const auto error = ErrorOf(result);
  const bool refused = error.has_value() && *error != Error::kAnswerTooLarge;
  hash.Fold(refused ? 1 + static_cast<uint64_t>(*error) : 0);
  hash.Fold(static_cast<uint64_t>(numbers.compact_revision));
  return hash;
}

void FoldWrites(std::span<const WriteOperation> writes, StateHash* hash) {
  for (const WriteOperation& operation : writes) {
    if (!IsHashed(operation.family)) continue;
    hash->Fold(static_cast<uint64_t>(operation.family) << 1 | (operation.is_delete ? 1 : 0));
    hash->Fold(operation.key);
    // For a large value, this checksum is several times faster.
    if (operation.family == Family::kValue) {
      hash->Fold(base::Crc32c(operation.value));
    } else {
      hash->Fold(operation.value);
    }
  }
}

}  // namespace store
