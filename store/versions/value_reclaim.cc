// SPDX-License-Identifier: Apache-2.0

#include "store/versions/value_reclaim.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/canary.h"
#include "base/status.h"
#include "store/versions/values.h"

namespace store {
namespace {

// These take about 8 MiB. A file has fewer values.
constexpr size_t kKeysMax = 128 << 10;

}  // namespace

absl::StatusOr<bool> ValueReclaim::Step(int64_t dropped_to, const ErasedTrims& trims,
                                        const ReclaimLimits& limits) {
  if (extents_.empty()) {
    const bool is_done = pass_.complete && pass_.dropped_to == dropped_to &&
                         pass_.trims.edition == trims.edition &&
                         pass_.dead_share <= limits.dead_share;
    if (is_done || std::max(dropped_to, trims.end) == kNeverCompacted) return false;
    RETURN_IF_ERROR(Begin({dropped_to, trims, limits.dead_share}));
  }
  const Extent extent = std::move(extents_.front());
  extents_.pop_front();
  RETURN_IF_ERROR(Reclaim(extent, limits.room_bytes));
  return !extents_.empty();
}

absl::Status ValueReclaim::Begin(const Pass& pass) {
  ASSIGN_OR_RETURN(std::vector<Extent> extents, engine_->Extents(Family::kValue));
  pass_ = pass;
  // Between the extents, `replaced` has records of values that are gone or were never apart.
  const std::string end = pass.End();
  std::string next;
  for (Extent& extent : extents) {
    if (extent.first >= end) break;
    extents_.push_back({std::exchange(next, extent.last + '\0'), extent.first, 0});
    extents_.push_back(std::move(extent));
  }
  extents_.push_back({next, end, 0});
  return absl::OkStatus();
}

absl::Status ValueReclaim::Reclaim(const Extent& extent, uint64_t room_bytes) {
  const bool is_gap = extent.value_bytes == 0;
  // A watcher may start at the compact revision, and gets its values even if the same Txn has
  // replaced them.
  const std::string compacted_end = RevisionKey({std::max<int64_t>(pass_.dropped_to, 0), 0});
  const std::string end = std::min(is_gap ? extent.last : extent.last + '\0', pass_.End());
  std::vector<std::string> dead;
  uint64_t dead_count = 0;
  uint64_t dead_bytes = 0;
  std::unique_ptr<Cursor> records = engine_->NewCursor(Family::kReplaced, end);
  for (records->Seek(extent.first); records->Valid(); records->Next()) {
    ASSIGN_OR_RETURN(const ReplacedValue replaced, DecodeReplaced(records->value()));
    const bool is_compacted =
        records->key() < compacted_end &&
        (replaced.replaced_at <= pass_.dropped_to || base::Planted("value-erased-early"));
    if (!is_compacted && replaced.replaced_at != kReplacedByTrim) continue;
    dead_bytes += replaced.bytes;
    if (++dead_count <= kKeysMax) dead.emplace_back(records->key());
  }
  RETURN_IF_ERROR(records->status());
  records.reset();
  if (dead.empty() || static_cast<double>(dead_bytes) <
                          pass_.dead_share * static_cast<double>(extent.value_bytes)) {
    return absl::OkStatus();
  }
  bool erased = false;
  if (extent.value_bytes - std::min(dead_bytes, extent.value_bytes) <= room_bytes) {
    ASSIGN_OR_RETURN(erased, engine_->Erase(Family::kValue, dead));
  }
  if (!erased || dead_count > dead.size()) pass_.complete = false;
  if (!erased) return absl::OkStatus();
  std::vector<WriteOperation> deletes;
  deletes.reserve(dead.size());
  for (const std::string& key : dead) deletes.push_back({Family::kReplaced, true, key, {}});
  engine_->WriteInParts(deletes);
  return absl::OkStatus();
}

}  // namespace store
