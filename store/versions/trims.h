// SPDX-License-Identifier: Apache-2.0
//
// trims.h: pure functions that say which history is trimmed. A trim is a compaction of one range of
// keys (docs/design/state.md#trims).
//
// Members erase trimmed changes at their own pace. So no result may depend on whether one exists.

#pragma once

#include <cstdint>
#include <string_view>

#include "proto/retention.pb.h"
#include "store/format/keys.h"

namespace store {

using datum::retention::TrimmedRange;
using datum::retention::Trims;

// The highest trim of any key of `range`. Null if there is none.
const TrimmedRange* TrimOf(const Trims& trims, const KeyRange& range);

// The revision of TrimOf, or kNeverCompacted. Without a range: of all keys.
inline int64_t TrimmedTo(const Trims& trims, const KeyRange& range = {}) {
  const TrimmedRange* const trim = trims.ranges().empty() ? nullptr : TrimOf(trims, range);
  return trim == nullptr ? kNeverCompacted : trim->revision();
}

inline KeyRange OnlyKey(std::string_view key) { return {key, {}, /*single=*/true}; }

// As after a compaction, the changes at the trim's own revision stay for watchers.
inline bool IsTrimmed(const Trims& trims, std::string_view key, Revision change) {
  return change.main < TrimmedTo(trims, OnlyKey(key));
}

// How many versions of `key` a yielding rule (store/retention/rules.h) may still keep, by the trims
// that include this change. INT64_MAX if no trim limits them.
int64_t YieldedTo(const Trims& trims, std::string_view key, Revision change);

// True if one of the trims has ended all history that `range` would.
bool HasTrim(const Trims& trims, const TrimmedRange& range);
// Also removes the ranges that `added` makes needless.
void AddTrim(const TrimmedRange& added, Trims* trims);

}  // namespace store
