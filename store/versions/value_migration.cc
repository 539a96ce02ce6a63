// SPDX-License-Identifier: Apache-2.0

#include "store/versions/value_migration.h"

#include <iterator>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/format/datum.h"
#include "store/index/arena.h"

namespace store {
namespace {

constexpr size_t kStepBytes = 1 << 20;
// Until RocksDB has compacted the old datums, a moved value is on the disk twice.
constexpr uint64_t kRoomBytesMin = 512 << 20;

}  // namespace

absl::StatusOr<bool> ValueMigration::Step(const ValueLayout& layout, uint64_t room_bytes) {
  if (room_bytes < kRoomBytesMin) return false;
  if (stage_ == Stage::kUnknown) RETURN_IF_ERROR(Begin());
  if (stage_ == Stage::kEnding) End(room_bytes);
  if (stage_ == Stage::kDone) return false;
  if (pass_ == nullptr) pass_ = std::make_unique<Pass>(spool_path_);
  const absl::Status stepped = index_->WithSettled([&](Engine* settled) {
    return pass_->moving == nullptr ? Find(settled, layout) : Move(settled, layout);
  });
  if (!stepped.ok() || stage_ == Stage::kEnding) pass_.reset();
  RETURN_IF_ERROR(stepped);
  return true;
}

absl::Status ValueMigration::Begin() {
  ASSIGN_OR_RETURN(const bool done,
                   index_->Get(Family::kApplied, kValuesApartName, [](std::string_view) {}));
  // Datums from before the format was raised may still be in memory.
  if (!done) index_->Settle();
  stage_ = done ? Stage::kDone : Stage::kPassing;
  return absl::OkStatus();
}

absl::Status ValueMigration::Find(Engine* settled, const ValueLayout& layout) {
  const std::unique_ptr<Cursor> datums = settled->NewCursor(Family::kDatum, {});
  datums->Seek(pass_->next_key);
  for (size_t bytes = 0; datums->Valid() && bytes < kStepBytes; datums->Next()) {
    bytes += datums->key().size() + datums->value().size();
    ASSIGN_OR_RETURN(const Datum datum, DecodeDatum(datums->value()));
    if (datum.value.size() < layout.apart_bytes_min) continue;
    RETURN_IF_ERROR(
        pass_->found.Add({.key = RevisionKey(datum.mod_revision), .body = datums->key()}));
  }
  RETURN_IF_ERROR(datums->status());
  if (datums->Valid()) {
    pass_->next_key = datums->key();
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(pass_->found.Finish());
  pass_->moving = std::make_unique<SortedSpool::Reader>(&pass_->found, SortedSpool::Bodies::kRead);
  const std::string line = absl::StrCat("moving large values values=", pass_->found.items());
  pass_->log = std::make_unique<base::ProgressLog>(line);
  LOG_IF(INFO, pass_->found.items() > 0) << line;
  return absl::OkStatus();
}

void ValueMigration::End(uint64_t room_bytes) {
  index_->Compact(Family::kDatum, room_bytes);
  const WriteOperation done{Family::kApplied, false, kValuesApartName, {}};
  index_->Write({&done, 1});
  // Otherwise a start after a kill would repeat the pass, whose flush outdates the lease file.
  index_->Flush();
  stage_ = Stage::kDone;
  LOG(INFO) << "large values are stored apart";
}

absl::Status ValueMigration::Move(Engine* settled, const ValueLayout& layout) {
  Arena arena;
  std::vector<WriteOperation> writes;
  for (size_t bytes = 0; bytes < kStepBytes; ++pass_->moved) {
    ASSIGN_OR_RETURN(const SortedSpool::Item* const next, pass_->moving->Next());
    if (next == nullptr) {
      stage_ = Stage::kEnding;
      break;
    }
    const std::string_view key = next->body;
    bytes += key.size();
    absl::Status decoded;
    const auto move = [&](std::string_view record) {
      Datum datum;
      decoded = DecodeDatum(record, &datum);
      bytes += record.size();
      // A later change may be in memory. It has then written the record in `replaced`.
      if (!decoded.ok() || RevisionKey(datum.mod_revision) != next->key || datum.apart_bytes != 0)
        return;
      writes.push_back({Family::kValue, false, arena.Copy(next->key), arena.Copy(datum.value)});
      layout.Place(&datum);
      const size_t size = EncodedDatumBytes(datum);
      char* const encoded = arena.Allocate(size);
      EncodeDatum(encoded, datum);
      writes.push_back({Family::kDatum, false, arena.Copy(key), {encoded, size}});
    };
    RETURN_IF_ERROR(settled->Get(Family::kDatum, key, move).status());
    RETURN_IF_ERROR(decoded);
  }
  settled->Write(writes);
  pass_->log->Note(base::ShareOf(pass_->moved, pass_->found.items()));
  return absl::OkStatus();
}

}  // namespace store
