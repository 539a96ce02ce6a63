// SPDX-License-Identifier: Apache-2.0

#include "store/backup/first_state.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "store/auth/auth_record.h"
#include "store/backup/origin_bucket.h"
#include "store/format/state_hash.h"
#include "store/retention/rules.h"
#include "store/versions/key_space.h"
#include "store/versions/kv_hash.h"

namespace store {
namespace {

absl::StatusOr<uint64_t> HashContent(const Backing& backing, const AppliedRecord& numbers) {
  const Engine& state = *backing.engine;
  const History history(&state, backing.compaction.dropped_to());
  StateHash hash(0);
  hash.Fold(static_cast<uint64_t>(numbers.revision));
  hash.Fold(static_cast<uint64_t>(numbers.compact_revision));
  ASSIGN_OR_RETURN(const uint32_t datums,
                   HashKeySpace(KeySpace(&state, history), state, kNewest, backing.spool_path));
  hash.Fold(datums);
  const auto fold_change = [&](Revision revision, const Change& change) {
    hash.Fold(static_cast<uint64_t>(revision.main));
    hash.Fold(change.key);
    hash.Fold(change.datum.value);
    return true;
  };
  RETURN_IF_ERROR(history.ForEachChange(std::max<int64_t>(numbers.compact_revision, 0),
                                        numbers.revision, fold_change));
  for (const Family family : {Family::kLease, Family::kAuth, Family::kRetained}) {
    const std::unique_ptr<Cursor> records = state.NewCursor(family, {});
    for (records->Seek({}); records->Valid(); records->Next()) {
      hash.Fold(records->key());
      hash.Fold(records->value());
    }
    RETURN_IF_ERROR(records->status());
  }
  const auto fold = [&](std::string_view rules) { hash.Fold(rules); };
  RETURN_IF_ERROR(state.Get(Family::kApplied, kRetentionName, fold).status());
  return std::max(hash.value(), kEmptyFirstState + 1);
}

}  // namespace

std::string EncodeFirstState(uint64_t hash) {
  std::string bytes;
  AppendFixed64(&bytes, hash);
  return bytes;
}

absl::StatusOr<uint64_t> HashBackup(const bolt::FileReader& file, uint64_t versions_hash,
                                    const AppliedRecord& numbers, bool auth_off) {
  StateHash hash(versions_hash);
  hash.Fold(static_cast<uint64_t>(numbers.revision));
  hash.Fold(static_cast<uint64_t>(numbers.compact_revision));
  ASSIGN_OR_RETURN(const std::vector<std::string> buckets, file.Buckets());
  for (const std::string& bucket : buckets) {
    const bool is_restored =
        bucket == "lease" || bucket.starts_with("auth") || bucket.starts_with("datum");
    if (!is_restored || bucket == kOriginBucket) continue;
    RETURN_IF_ERROR(file.ForEach(bucket, [&](std::string_view key, std::string_view value) {
      hash.Fold(key);
      if (!auth_off || bucket != "auth" || key != kAuthEnabledName) hash.Fold(value);
      return absl::OkStatus();
    }));
  }
  return std::max(hash.value(), kEmptyFirstState + 1);
}

bool IsJustRestored(const AppliedRecord& numbers) {
  return numbers.applied.index != raft::Index{} && numbers.state_hash == 0;
}

absl::StatusOr<uint64_t> LoadFirstState(Backing* backing, const AppliedRecord& numbers) {
  uint64_t hash = 0;
  const auto on_record = [&](std::string_view bytes) {
    if (bytes.size() == sizeof hash) hash = DecodeFixed64(bytes.data());
  };
  RETURN_IF_ERROR(backing->engine->Get(Family::kApplied, kFirstStateName, on_record).status());
  if (hash != 0 || !IsJustRestored(numbers)) return hash;
  ASSIGN_OR_RETURN(hash, HashContent(*backing, numbers));
  // No flush is needed: after a crash that loses the record, the state is just restored again.
  const std::string bytes = EncodeFirstState(hash);
  const WriteOperation record{Family::kApplied, false, kFirstStateName, bytes};
  backing->engine->Write({&record, 1});
  return hash;
}

}  // namespace store
