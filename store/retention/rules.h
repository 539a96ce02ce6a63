// SPDX-License-Identifier: Apache-2.0
//
// rules.h: the retention rules, and what they promise. These are pure functions.
//
// Family `applied`: "retention"   datum.retention.State

#pragma once

#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/retention.pb.h"
#include "store/engine/engine.h"
#include "store/format/keys.h"
#include "store/versions/trims.h"

namespace store {

using datum::retention::Mark;
using datum::retention::RuleState;
using RetentionState = datum::retention::State;

inline constexpr std::string_view kRetentionName = "retention";

// Errors: those of the reader; DataLoss.
absl::StatusOr<RetentionState> ReadRetentionState(const Reader& state);

// An older release may have restored a backup with the record, which its format must then ignore.
inline const datum::clock::Record& ClockOf(const RetentionState& state, bool format_has_clock) {
  return (format_has_clock ? state : RetentionState::default_instance()).clock();
}

// The rule with the longest prefix of `key`. Null if there is none.
const RuleState* RuleOf(const RetentionState& state, std::string_view key);

// True if the server has set this rule by itself, and nobody has changed it from `original`. Such a
// rule yields: a trim may drop versions that the rule would retain.
bool Yields(const RuleState* rule, const datum::config::RetentionRule& original);

// The revision from which on each key of the range has records. Nothing if a part of the range has
// no rule, or its history is still being copied.
std::optional<int64_t> CompleteFrom(const RetentionState& state, const KeyRange& range);

// These begin a new edition. Errors: kTooManyRules, kRuleNotFound, kRetentionBusy.
absl::Status SetRule(const datum::config::RetentionRule& rule, const Mark& now,
                     RetentionState* state);
absl::Status RemoveRule(std::string_view prefix, RetentionState* state);
absl::Status AddPurge(const datum::config::RetentionPurgeRequest& purge, RetentionState* state);

// A pass for the present edition has ended. It has copied the history from `copied_from` on.
void FinishEdition(const Mark& copied_from, RetentionState* state);
// The pass has dropped the records of purges and of removed rules.
void EndPurges(RetentionState* state);
// `key` has lost all its records, of which the last one was `deleted_at`.
void NoteForgotten(std::string_view key, const Mark& deleted_at, RetentionState* state);

}  // namespace store
