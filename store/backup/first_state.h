// SPDX-License-Identifier: Apache-2.0
//
// first_state.h: a hash of the backup that a cluster was restored from.
//
// The state hash covers only what was applied. So it cannot show that members were restored from
// different files. Members compare this hash instead, when they connect.
//
// It is the record "first_state" in the family `applied`, so snapshots carry it. It is not part of
// the state hash, and builds that do not know it ignore it. It covers the content and not its
// encoding, because any version of datumctl may have restored the file. A takeover sets a
// number of its own, because only one member builds that state.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "store/bolt/bolt_reader.h"
#include "store/format/applied_record.h"
#include "store/versions/backing.h"

namespace store {

inline constexpr std::string_view kFirstStateName = "first_state";
std::string EncodeFirstState(uint64_t hash);

// Stands for the empty state of a cluster that was not restored. No backup has this hash.
inline constexpr uint64_t kEmptyFirstState = 1;

// Hashes a backup that an older datumctl would restore differently. The result differs from the
// hash that LoadFirstState computes, so such members do not join each other. `versions_hash` stands
// for the buckets that ImportVersions has read. `numbers` and `auth_off` are those of the new
// state.
// Errors: those of the file's reads.
absl::StatusOr<uint64_t> HashBackup(const bolt::FileReader& file, uint64_t versions_hash,
                                    const AppliedRecord& numbers, bool auth_off);

// True if the state was restored from a backup, and no entry has been applied to it.
bool IsJustRestored(const AppliedRecord& numbers);

// Returns the hash, or 0 if the state has none. For a state that was just restored, it reads the
// whole state and writes the record. Errors: those of the engine's reads, DataLoss.
absl::StatusOr<uint64_t> LoadFirstState(Backing* backing, const AppliedRecord& numbers);

}  // namespace store
