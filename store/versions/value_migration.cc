// SPDX-License-Identifier: Apache-2.0

#include "store/versions/value_migration.h"

#include <iterator>
#include <memory>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "glog/logging.h"
#include "store/format/datum.h"
#include "store/index/arena.h"

namespace store {
namespace {

// A record in the family `applied`: no datum has a large value any more.
constexpr std::string_view kDoneName = "values_apart";
constexpr size_t kFoundBytesMax = 16 << 20;
constexpr size_t kNodeBytes = 96;
constexpr size_t kStepBytes = 1 << 20;
// Until RocksDB has compacted the old datums, a moved value is on the disk twice.
constexpr uint64_t kRoomBytesMin = 512 << 20;

}  // namespace

absl::StatusOr<bool> ValueMigration::Step(size_t apart_bytes_min, uint64_t room_bytes) {
  if (room_bytes < kRoomBytesMin) return false;
  if (stage_ == Stage::kUnknown) RETURN_IF_ERROR(Begin());
  if (stage_ == Stage::kEnding) End(room_bytes);
  if (stage_ == Stage::kDone) return false;
  RETURN_IF_ERROR(index_->WithSettled([&](Engine* settled) {
    return stage_ == Stage::kFinding ? Find(settled, apart_bytes_min) : Move(settled);
  }));
  return true;
}

absl::Status ValueMigration::Begin() {
  ASSIGN_OR_RETURN(const bool done,
                   index_->Get(Family::kApplied, kDoneName, [](std::string_view) {}));
  // Datums from before the format was raised may still be in memory.
  if (!done) index_->Settle();
  stage_ = done ? Stage::kDone : Stage::kFinding;
  return absl::OkStatus();
}

absl::Status ValueMigration::Find(Engine* settled, size_t apart_bytes_min) {
  const std::unique_ptr<Cursor> datums = settled->NewCursor(Family::kDatum, {});
  datums->Seek(next_key_);
  for (size_t bytes = 0; datums->Valid() && bytes < kStepBytes; datums->Next()) {
    bytes += datums->key().size() + datums->value().size();
    ASSIGN_OR_RETURN(const Datum datum, DecodeDatum(datums->value()));
    if (datum.value.size() < apart_bytes_min) continue;
    found_.emplace(datum.mod_revision, datums->key());
    found_bytes_ += kNodeBytes + datums->key().size();
    while (found_bytes_ > kFoundBytesMax && found_.size() > 1) {
      found_bytes_ -= kNodeBytes + found_.extract(std::prev(found_.end())).mapped().size();
    }
  }
  RETURN_IF_ERROR(datums->status());
  next_key_ = datums->Valid() ? datums->key() : "";
  if (datums->Valid()) return absl::OkStatus();
  stage_ = found_.empty() ? Stage::kEnding : Stage::kMoving;
  LOG_IF(INFO, !found_.empty()) << "moving large values values=" << found_.size();
  return absl::OkStatus();
}

void ValueMigration::End(uint64_t room_bytes) {
  index_->Compact(Family::kDatum, room_bytes);
  const WriteOperation done{Family::kApplied, false, kDoneName, {}};
  index_->Write({&done, 1});
  stage_ = Stage::kDone;
  LOG(INFO) << "large values are stored apart";
}

absl::Status ValueMigration::Move(Engine* settled) {
  Arena arena;
  std::vector<WriteOperation> writes;
  for (size_t bytes = 0; !found_.empty() && bytes < kStepBytes;) {
    const auto next = found_.extract(found_.begin());
    const std::string& key = next.mapped();
    found_bytes_ -= kNodeBytes + key.size();
    absl::Status decoded;
    const auto move = [&](std::string_view record) {
      Datum datum;
      decoded = DecodeDatum(record, &datum);
      bytes += record.size();
      // A later change may be in memory. It has then written the record in `replaced`.
      if (!decoded.ok() || datum.mod_revision != next.key() || datum.apart_bytes != 0) return;
      writes.push_back(
          {Family::kValue, false, arena.Copy(RevisionKey(next.key())), arena.Copy(datum.value)});
      datum.apart_bytes = static_cast<uint32_t>(datum.value.size());
      const size_t size = EncodedDatumBytes(datum);
      char* const encoded = arena.Allocate(size);
      EncodeDatum(encoded, datum);
      writes.push_back({Family::kDatum, false, arena.Copy(key), {encoded, size}});
    };
    RETURN_IF_ERROR(settled->Get(Family::kDatum, key, move).status());
    RETURN_IF_ERROR(decoded);
  }
  settled->Write(writes);
  if (found_.empty()) stage_ = Stage::kFinding;
  return absl::OkStatus();
}

}  // namespace store
