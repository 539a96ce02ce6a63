// SPDX-License-Identifier: Apache-2.0

#include "store/batch_parts.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "glog/logging.h"
#include "store/engine/key_walk.h"
#include "store/format/datum.h"

namespace store {
namespace {

constexpr std::string_view kUndoPrefix = "undo/";
constexpr size_t kHeadBytes = 10;
constexpr size_t kPieceBytes = 1 << 20;

std::string UndoKey(uint64_t number) {
  std::string key(kUndoPrefix);
  AppendFixed64(&key, number);
  return key;
}

void Append(const WriteOperation& write, std::string* record) {
  record->push_back(static_cast<char>(write.family));
  record->push_back(write.is_delete ? 1 : 0);
  AppendFixed32(record, static_cast<uint32_t>(write.key.size()));
  AppendFixed32(record, static_cast<uint32_t>(write.value.size()));
  record->append(write.key).append(write.value);
}

absl::StatusOr<std::vector<WriteOperation>> Decode(std::string_view record) {
  std::vector<WriteOperation> writes;
  while (record.size() >= kHeadBytes && static_cast<uint8_t>(record[0]) < kFamilyCount) {
    const size_t key_bytes = DecodeFixed32(record.data() + 2);
    const size_t value_bytes = DecodeFixed32(record.data() + 6);
    if (record.size() < kHeadBytes + key_bytes + value_bytes) break;
    writes.push_back({static_cast<Family>(record[0]), record[1] != 0,
                      record.substr(kHeadBytes, key_bytes),
                      record.substr(kHeadBytes + key_bytes, value_bytes)});
    record.remove_prefix(kHeadBytes + key_bytes + value_bytes);
  }
  if (!record.empty()) return absl::DataLossError("an undo record cannot be read");
  return writes;
}

// Writes are undone last to first, so only the first write of a key needs the right old value.
absl::Status AppendUndo(const WriteOperation& write, const Reader& before, std::string* record) {
  const Family family = write.family;
  // These may be stored under other keys, in packs. RollBack finds them by their revision.
  if (family == Family::kRevision) return absl::OkStatus();
  // Reads are the main cost. These records are never overwritten, and the first two are empty.
  const bool is_empty = family == Family::kPresence || family == Family::kLeaseKey;
  const bool is_new = !write.is_delete && (family == Family::kDeleted || family == Family::kKept ||
                                           family == Family::kValue || family == Family::kReplaced);
  if (is_empty || is_new) {
    Append({family, !write.is_delete, write.key}, record);
    return absl::OkStatus();
  }
  const auto restore = [&](std::string_view old) {
    Append({family, false, write.key, old}, record);
  };
  ASSIGN_OR_RETURN(const bool existed, before.Get(family, write.key, restore));
  if (!existed) Append({family, true, write.key}, record);
  return absl::OkStatus();
}

}  // namespace

absl::Status BatchParts::RollBack(Engine* engine, int64_t revision) {
  std::vector<std::string> keys;
  const auto list = [&](std::string_view key) {
    keys.emplace_back(key);
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(WalkKeys(*engine, Family::kApplied, kUndoPrefix, EndOfPrefix(kUndoPrefix), list));
  if (keys.empty()) return absl::OkStatus();
  LOG(INFO) << "undoing an unfinished batch revision=" << revision;
  RETURN_IF_ERROR(LateIndex::Unsettle(engine, revision));
  const auto remove = [&](std::string_view key) {
    const WriteOperation write{Family::kRevision, true, key};
    engine->Write({&write, 1});
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(WalkKeys(*engine, Family::kRevision, RevisionKey({revision + 1, 0}), {}, remove));
  // Each record leaves with its own writes, so after another crash the rest follows.
  for (; !keys.empty(); keys.pop_back()) {
    std::string record;
    const auto copy = [&](std::string_view bytes) { record = bytes; };
    RETURN_IF_ERROR(engine->Get(Family::kApplied, keys.back(), copy).status());
    ASSIGN_OR_RETURN(std::vector<WriteOperation> writes, Decode(record));
    std::reverse(writes.begin(), writes.end());
    writes.push_back({Family::kApplied, true, keys.back()});
    engine->Write(writes);
  }
  return engine->damage();
}

absl::Status BatchParts::Write(std::span<const WriteOperation> part, const Reader& before) {
  std::string record;
  for (const WriteOperation& write : part) {
    if (record.size() >= kPieceBytes) WriteUndo(std::exchange(record, {}));
    RETURN_IF_ERROR(AppendUndo(write, before, &record));
    if (write.family != Family::kLease) continue;
    lease_writes_.push_back(
        {write.family, write.is_delete, arena_.Copy(write.key), arena_.Copy(write.value)});
  }
  WriteUndo(record);
  index_.Write(part);
  return index_.damage();
}

void BatchParts::WriteUndo(const std::string& record) {
  const std::string key = UndoKey(undo_records_++);
  const WriteOperation write{Family::kApplied, false, key, record};
  index_.Write({&write, 1});
}

void BatchParts::End(PendingWrites* pending) {
  index_.EndParts();
  for (uint64_t number = 0; number < undo_records_; ++number) {
    pending->Delete(Family::kApplied, pending->Copy(UndoKey(number)));
  }
}

absl::Status BatchParts::Recall(int64_t revision_before, OnWrites on_writes) const {
  on_writes(lease_writes_);
  PendingWrites piece(&index_);
  const std::unique_ptr<Cursor> changes = index_.NewCursor(Family::kRevision, {});
  for (changes->Seek(RevisionKey({revision_before + 1, 0})); changes->Valid(); changes->Next()) {
    const std::string_view bytes = piece.Copy(changes->value());
    ASSIGN_OR_RETURN(const Change change, DecodeChange(bytes));
    if (change.kind == ChangeKind::kPut) {
      piece.Put(Family::kDatum, change.key, DatumBytesOf(change, bytes));
    } else {
      piece.Delete(Family::kDatum, change.key);
      piece.Put(Family::kDeleted, change.key, piece.Copy(changes->key()));
    }
    if (piece.bytes() < kPieceBytes) continue;
    on_writes(piece.operations());
    piece.Clear();
  }
  on_writes(piece.operations());
  return changes->status();
}

}  // namespace store
