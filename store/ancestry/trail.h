// SPDX-License-Identifier: Apache-2.0
//
// trail.h: tells whether two members of one incarnation have committed the same entries. Terms and
// indexes repeat if disks go back, so each term gets a random mark (docs/design/start.md). The
// marks are the record "trail" in the family `applied`.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/ancestry.pb.h"
#include "store/engine/engine.h"

namespace store {

using datum::ancestry::Trail;

inline constexpr std::string_view kTrailName = "trail";
inline constexpr int kTrailTermsMax = 1 << 15;

// The result lacks the term and the index of the last entry. Errors: those of the engine's reads;
// DataLoss.
absl::StatusOr<Trail> ReadTrail(const Reader& state);

void BeginTerm(uint64_t first_index, uint64_t mark, Trail* trail);

// Keeps only the newest terms, which members show to each other.
Trail Shortened(Trail trail);

// 0 for the entries before the first mark. Nothing if the trail has dropped that term.
std::optional<uint64_t> MarkAt(const Trail& trail, uint64_t index);

// Both are false if one trail ends before the oldest term of the other.
bool HaveForked(const Trail& a, const Trail& b);
bool HasAllOf(const Trail& whole, const Trail& part);

}  // namespace store
