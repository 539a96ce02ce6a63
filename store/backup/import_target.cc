// SPDX-License-Identifier: Apache-2.0

#include "store/backup/import_target.h"

#include <algorithm>
#include <functional>

#include "base/status.h"
#include "store/versions/pending_writes.h"

namespace store {
namespace {

// The filters then mistake about one key in 300, and have at most 32 MiB.
constexpr uint64_t kKeysInCell = 4;
constexpr int kBitsOfKey = 5;
constexpr uint64_t kCellsMax = 2 << 20;
// The merge holds one item of each run in memory.
constexpr size_t kSortedBytesMax = 16 << 10;
constexpr size_t kBatchBytes = 4 << 20;

}  // namespace

ImportTarget::ImportTarget(Engine* engine, uint64_t versions, const std::string& spool_path)
    : engine_(*engine),
      cells_(std::min(versions / kKeysInCell + 1, kCellsMax)),
      datums_(std::make_unique<SortedSpool>(&files_, spool_path)) {}

std::pair<size_t, uint64_t> ImportTarget::PlaceOf(std::string_view key) const {
  uint64_t hash = std::hash<std::string_view>()(key);
  uint64_t bits = 0;
  for (int i = 0; i < kBitsOfKey; ++i, hash /= 64) bits |= uint64_t{1} << hash % 64;
  return {hash % cells_.size(), bits};
}

void ImportTarget::Expect(std::string_view key) {
  const auto [number, bits] = PlaceOf(key);
  Cell& cell = cells_[number];
  if ((cell.once & bits) == bits) cell.twice |= bits;
  cell.once |= bits;
}

bool ImportTarget::HasOneVersion(std::string_view key) const {
  if (datums_ == nullptr) return false;
  const auto [number, bits] = PlaceOf(key);
  return (cells_[number].twice & bits) != bits;
}

absl::StatusOr<bool> ImportTarget::Get(Family family, std::string_view key,
                                       OnValue on_value) const {
  if ((family == Family::kDatum || family == Family::kDeleted) && HasOneVersion(key)) return false;
  return engine_.Get(family, key, on_value);
}

absl::Status ImportTarget::Write(std::span<const WriteOperation> operations) {
  std::vector<WriteOperation> now;
  // The key of the last sorted datum. Its record in `presence` follows it.
  std::string_view sorted;
  for (const WriteOperation& write : operations) {
    if (write.family == Family::kDatum && !write.is_delete &&
        write.key.size() + write.value.size() <= kSortedBytesMax && HasOneVersion(write.key)) {
      RETURN_IF_ERROR(datums_->Add({{},
                                    static_cast<uint32_t>(write.value.size()),
                                    std::string(write.key),
                                    std::string(write.value)}));
      sorted = write.key;
    } else if (write.family != Family::kPresence || write.key != sorted) {
      now.push_back(write);
    }
  }
  engine_.Write(now);
  return absl::OkStatus();
}

absl::Status ImportTarget::Finish(absl::FunctionRef<absl::Status(uint64_t written)> proceed) {
  const std::unique_ptr<SortedSpool> datums = std::move(datums_);
  RETURN_IF_ERROR(datums->Finish());
  PendingWrites batch(&engine_);
  uint64_t written = 0;
  RETURN_IF_ERROR(datums->ForEach([&](const SortedSpool::Item& datum) -> absl::StatusOr<bool> {
    const std::string_view key = batch.Copy(datum.key);
    batch.Put(Family::kDatum, key, batch.Copy(datum.value));
    batch.Put(Family::kPresence, key, {});
    ++written;
    if (batch.bytes() < kBatchBytes) return true;
    engine_.Write(batch.operations());
    batch.Clear();
    RETURN_IF_ERROR(proceed(written));
    return true;
  }));
  engine_.Write(batch.operations());
  return absl::OkStatus();
}

}  // namespace store
