// SPDX-License-Identifier: Apache-2.0
//
// read_record.h: reads small records of a state.
//
// Threads: any. Errors: those of the reader; DataLoss.

#pragma once

#include "absl/strings/escaping.h"
#include "base/status.h"
#include "store/engine/engine.h"
#include "store/format/datum.h"

namespace store {

// A missing record is an empty one, unless it `must_exist`.
template <typename Message>
absl::StatusOr<Message> ReadMessage(const Reader& state, std::string_view name,
                                    bool must_exist = false, Family family = Family::kApplied) {
  Message record;
  bool is_valid = !must_exist;
  const auto parse = [&](std::string_view bytes) {
    is_valid = record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  };
  RETURN_IF_ERROR(state.Get(family, name, parse).status());
  if (is_valid) return record;
  return absl::DataLossError("missing or damaged record " + absl::CHexEscape(std::string(name)));
}

// 0 if the revision has no time, or is compacted.
inline absl::StatusOr<int64_t> ReadTimeOfRevision(const Reader& state, int64_t revision) {
  absl::StatusOr<Change> change = Change();
  const auto take = [&](std::string_view bytes) { change = DecodeChange(bytes); };
  RETURN_IF_ERROR(state.Get(Family::kRevision, RevisionKey({revision, 0}), take).status());
  RETURN_IF_ERROR(change.status());
  return change->origin().time_ms;
}

// Calls `visit(rest, value)` for each key with the prefix. `rest` is the key without the prefix.
absl::Status ForEach(const Reader& state, Family family, std::string_view prefix, auto visit) {
  const std::unique_ptr<Cursor> cursor = state.NewCursor(family, {});
  for (cursor->Seek(prefix); cursor->Valid() && cursor->key().starts_with(prefix); cursor->Next()) {
    RETURN_IF_ERROR(visit(cursor->key().substr(prefix.size()), cursor->value()));
  }
  return cursor->status();
}

}  // namespace store
