// SPDX-License-Identifier: Apache-2.0

#include "store/kv/limit_count.h"

#include <memory>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "base/status.h"

namespace store {

absl::StatusOr<Use> CountUse(const KeySpace& keys, const Limit& limit) {
  Use use;
  const std::string_view prefix = limit.prefix();
  const std::string end = EndOfPrefix(prefix);
  RETURN_IF_ERROR(keys.WithoutValues().Scan(
      {prefix, end, false}, kNewest, [&](std::string_view key, const Datum& datum) {
        CountDatum(limit, {key, datum.origin.user, datum.value_bytes()}, 1, &use);
        return true;
      }));
  return use;
}

absl::StatusOr<bool> AddChanges(const Reader& records, const KeySpace& keys, const Limit& limit,
                                int64_t from, int64_t to, size_t changes_max, Use* use) {
  absl::flat_hash_set<std::string> changed;
  size_t changes = 0;
  const std::unique_ptr<Cursor> cursor =
      records.NewCursor(Family::kRevision, RevisionKey({to + 1, 0}));
  for (cursor->Seek(RevisionKey({from + 1, 0})); cursor->Valid(); cursor->Next()) {
    if (++changes > changes_max) return false;
    ASSIGN_OR_RETURN(const Change change, DecodeChange(cursor->value()));
    if (change.key.starts_with(limit.prefix())) changed.emplace(change.key);
  }
  RETURN_IF_ERROR(cursor->status());
  for (const std::string& key : changed) {
    const auto count = [&](int64_t at, int sign) {
      return keys.WithoutValues()
          .Get(key, at,
               [&](const Datum& datum) {
                 CountDatum(limit, {key, datum.origin.user, datum.value_bytes()}, sign, use);
               })
          .status();
    };
    RETURN_IF_ERROR(count(kNewest, 1));
    RETURN_IF_ERROR(count(from, -1));
  }
  return true;
}

}  // namespace store
