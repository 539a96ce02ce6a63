// SPDX-License-Identifier: Apache-2.0

#include "store/versions/compaction.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "store/format/applied_record.h"
#include "store/format/datum.h"
#include "store/index/arena.h"
#include "store/versions/skip_to.h"

namespace store {
namespace {

// What one step reads, and what it keeps in memory.
constexpr size_t kStepBytesMax = 4 << 20;
// The versions that this many steps find are read in their order, so that each block is read once.
constexpr size_t kSortedSteps = 64;
// An automatic compaction goes back by about ten rounds. Without a note, the scan is only longer.
constexpr size_t kKeptAfterMax = 64;

}  // namespace

void Compaction::Request(int64_t compact_revision, int64_t compacted_at) {
  std::lock_guard<std::mutex> lock(mutex_);
  kept_after_.erase(kept_after_.begin(), kept_after_.lower_bound(compact_revision));
  const int64_t scan_through = kept_after_.empty() ? compacted_at : *kept_after_.begin();
  requested_ = Job{compact_revision, scan_through, {compact_revision + 1, 0}};
}

void Compaction::NoteKeptAfter(int64_t revision) {
  std::lock_guard<std::mutex> lock(mutex_);
  if (kept_after_.size() < kKeptAfterMax) kept_after_.insert(revision);
}

std::shared_ptr<const void> Compaction::Pin(int64_t compact_revision, int64_t trims_edition) {
  std::lock_guard<std::mutex> lock(mutex_);
  std::erase_if(pins_, [](const auto& pin) { return pin.second.expired(); });
  std::weak_ptr<const void>& known = pins_[{compact_revision, trims_edition}];
  std::shared_ptr<const void> pin = known.lock();
  if (pin == nullptr) known = pin = std::make_shared<int64_t>(compact_revision);
  return pin;
}

bool Compaction::IsPinnedBelow(int64_t revision) {
  std::lock_guard<std::mutex> lock(mutex_);
  return std::any_of(pins_.begin(), pins_.lower_bound({revision, 0}),
                     [](const auto& pin) { return !pin.second.expired(); });
}

bool Compaction::IsPinnedBeforeTrim(int64_t edition) {
  std::lock_guard<std::mutex> lock(mutex_);
  return std::ranges::any_of(
      pins_, [&](const auto& pin) { return pin.first.second < edition && !pin.second.expired(); });
}

absl::StatusOr<bool> Compaction::Step(size_t records_max, const Trims& trims, bool may_flush) {
  // The engine does not remember what an earlier boot has allowed it to drop.
  if (!std::exchange(has_begun_, true) && dropped_to_ > 0) AllowDrops(dropped_to_);
  if (!HasJob()) return false;
  if (job_->copies || !job_->scanned) {
    RETURN_IF_ERROR(job_->copies ? Copy(records_max) : Scan(records_max, trims));
    return true;
  }
  if (!may_flush || IsPinnedBelow(job_->compact_revision)) return false;
  engine_->Flush();
  // Without the flush, a restart would need the changes that Drop deletes.
  RETURN_IF_ERROR(engine_->damage());
  Drop();
  job_.reset();
  return HasJob();
}

bool Compaction::HasJob() {
  if (job_.has_value()) return true;
  std::lock_guard<std::mutex> lock(mutex_);
  job_ = std::exchange(requested_, std::nullopt);
  return job_.has_value();
}

absl::Status Compaction::Scan(size_t records_max, const Trims& trims) {
  const int64_t dropped_to = dropped_to_.load(std::memory_order_relaxed);
  std::vector<Replaced>& replaced = job_->found;
  // Without a bound, the cursor leaves the engine's cache as it is.
  const std::unique_ptr<Cursor> changes = engine_->NewCursor(Family::kRevision, {});
  const std::string end = RevisionKey({job_->scan_through + 1, 0});
  const auto has_more = [&] { return changes->Valid() && changes->key() < end; };
  changes->Seek(RevisionKey(job_->next));
  for (size_t seen = 0, bytes = 0; has_more() && seen < records_max && bytes < kStepBytesMax;
       changes->Next(), ++seen) {
    bytes += changes->value().size();
    if (changes->key().size() != kRevisionBytes) {
      return absl::DataLossError("a change's key has a wrong length");
    }
    const Revision revision = DecodeRevision(changes->key().data());
    ASSIGN_OR_RETURN(const Change change, DecodeChange(changes->value()));
    // A change that creates a key replaced nothing. Versions up to `dropped_to` were kept by an
    // earlier compaction, if they were needed.
    if (!change.creates() && change.previous.main <= job_->compact_revision &&
        change.previous.main > dropped_to) {
      replaced.push_back({change.previous, revision, IsTrimmed(trims, change.key, revision)});
    }
    job_->next = {revision.main, revision.sub + 1};
  }
  RETURN_IF_ERROR(changes->status());
  job_->scanned = !has_more();
  job_->copies =
      !replaced.empty() && (job_->scanned || replaced.size() >= kSortedSteps * records_max);
  if (job_->copies) std::ranges::sort(replaced, std::greater(), &Replaced::version);
  return absl::OkStatus();
}

absl::Status Compaction::Copy(size_t records_max) {
  Arena copies;
  std::vector<WriteOperation> operations;
  const std::unique_ptr<Cursor> changes = engine_->NewCursor(Family::kRevision, {});
  std::vector<Replaced>& replaced = job_->found;
  for (size_t done = 0; !replaced.empty() && done < records_max && copies.bytes() < kStepBytesMax;
       ++done, replaced.pop_back()) {
    const Replaced& pair = replaced.back();
    const std::string key = RevisionKey(pair.version);
    done == 0 ? changes->Seek(key) : SkipTo(key, changes.get());
    RETURN_IF_ERROR(changes->status());
    const std::string kept_key = RevisionKey(pair.successor);
    if (changes->Valid() && changes->key() == key) {
      ASSIGN_OR_RETURN(const Change change, DecodeChange(changes->value()));
      if (pair.is_trimmed && change.kind != ChangeKind::kPut) continue;
      operations.push_back({Family::kKept, false, copies.Copy(kept_key),
                            copies.Copy(DatumBytesOf(change, changes->value()))});
      continue;
    }
    if (pair.is_trimmed) continue;
    // If the version is missing, an earlier boot has deleted it. That boot flushed the copy first,
    // so the copy must exist.
    ASSIGN_OR_RETURN(const bool kept,
                     engine_->Get(Family::kKept, kept_key, [](std::string_view) {}));
    if (!kept) {
      return absl::DataLossError(absl::StrCat("the version of revision ", pair.version.main,
                                              ", needed since the compaction to ",
                                              job_->compact_revision, ", is missing"));
    }
  }
  if (!operations.empty()) engine_->Write(operations);
  job_->copies = !replaced.empty();
  return absl::OkStatus();
}

void Compaction::AllowDrops(int64_t compact_revision) {
  const std::string at = RevisionKey({compact_revision, 0});
  const std::string above = RevisionKey({compact_revision + 1, 0});
  engine_->DropKeysBelow(Family::kRevision, at);
  engine_->DropKeysBelow(Family::kKept, above);
  engine_->DropValuesBelow(Family::kDeleted, above);
}

void Compaction::Drop() {
  const int64_t compact_revision = job_->compact_revision;
  dropped_to_.store(compact_revision, std::memory_order_release);
  AllowDrops(compact_revision);
  std::string bytes;
  AppendFixed64(&bytes, static_cast<uint64_t>(compact_revision));
  const WriteOperation done{Family::kApplied, false, kDroppedToName, bytes};
  engine_->Write({&done, 1});
}

}  // namespace store
