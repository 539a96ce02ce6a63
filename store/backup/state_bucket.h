// SPDX-License-Identifier: Apache-2.0
//
// state_bucket.h: the small parts of a state for which etcd's file has no place. etcd and its tools
// ignore this bucket.
//
//   datumState   "format", "revision", "compactRevision", "keys" -> a decimal number
//                "limit/" name -> datum.limits.LimitState
//                "ancestry" -> datum.ancestry.Ancestry
//                "formerRootPasswords" -> the record of store/auth/former_passwords.h
//
// Threads: one. Errors: those of the file's reads; DataLoss.

#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/version.h"
#include "store/ancestry/ancestry.h"
#include "store/bolt/bolt_reader.h"
#include "store/kv/limit_table.h"

namespace store {

inline constexpr char kStateBucket[] = "datumState";

// The state at the time of the backup. etcd may have run on the file since.
struct SavedState {
  int64_t format = base::kUnstatedFormat;
  int64_t revision = 0;
  int64_t compact_revision = kNeverCompacted;
  int64_t keys = 0;
  std::vector<LimitState> limits;
  Ancestry ancestry;
  std::string former_passwords;
};

std::map<std::string, std::string> StateBucketOf(const SavedState& state);
// Nothing for a file of etcd, or of a release before 0.3.
absl::StatusOr<std::optional<SavedState>> ReadStateBucket(const bolt::FileReader& file);

}  // namespace store
