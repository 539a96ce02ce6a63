// SPDX-License-Identifier: Apache-2.0

#include "store/retention/rules.h"

#include <algorithm>
#include <string>

#include "store/format/errors.h"
#include "store/format/read_record.h"

namespace store {
namespace {

// Each write is compared with each rule.
constexpr int kRulesMax = 256;
constexpr int kPurgesMax = 256;

const std::string& PrefixOf(const RuleState& state) { return state.rule().prefix(); }

// The index of RuleOf, or -1.
int IndexOfRule(const RetentionState& state, std::string_view key) {
  // Of two prefixes of a key, the longer one comes later.
  int index = state.rules_size() - 1;
  while (index >= 0 && !key.starts_with(PrefixOf(state.rules(index)))) --index;
  return index;
}

bool Covers(const std::string& prefix, const KeyRange& range) {
  if (!range.begin.starts_with(prefix)) return false;
  const std::string end = EndOfPrefix(prefix);
  return range.single || end.empty() || (!range.end.empty() && range.end <= end);
}

void BeginEdition(RetentionState* state) { state->set_edition(state->edition() + 1); }

}  // namespace

absl::StatusOr<RetentionState> ReadRetentionState(const Reader& state) {
  return ReadMessage<RetentionState>(state, kRetentionName);
}

const RuleState* RuleOf(const RetentionState& state, std::string_view key) {
  const int index = IndexOfRule(state, key);
  return index < 0 ? nullptr : &state.rules(index);
}

bool Yields(const RuleState* rule, const datum::config::RetentionRule& original) {
  // Only the commands of clients have a time.
  return rule != nullptr && rule->set_at().time_ms() == 0 && PrefixOf(*rule) == original.prefix() &&
         rule->rule().versions() == original.versions() &&
         rule->rule().age_seconds() == original.age_seconds();
}

std::optional<int64_t> CompleteFrom(const RetentionState& state, const KeyRange& range) {
  int64_t from = 0;
  // Backwards, so the rules within the range come before the innermost one around it.
  for (auto rule = state.rules().rbegin(); rule != state.rules().rend(); ++rule) {
    const std::string& prefix = PrefixOf(*rule);
    if (!range.begin.starts_with(prefix) && !range.Contains(prefix)) continue;
    if (!rule->has_complete_from()) return std::nullopt;
    from = std::max(from, rule->complete_from().revision());
    if (Covers(prefix, range)) return from;
  }
  return std::nullopt;
}

absl::Status SetRule(const datum::config::RetentionRule& rule, const Mark& now,
                     RetentionState* state) {
  const int outer = IndexOfRule(*state, rule.prefix());
  if (outer >= 0 && PrefixOf(state->rules(outer)) == rule.prefix()) {
    *state->mutable_rules(outer)->mutable_rule() = rule;
    BeginEdition(state);
    return absl::OkStatus();
  }
  if (state->rules_size() >= kRulesMax) return ErrorStatus(Error::kTooManyRules);
  // The records of a removed rule lack the changes since its removal.
  if (state->has_removed_rule()) return ErrorStatus(Error::kRetentionBusy);
  // Within another rule, the keys have their records already.
  RuleState added = outer >= 0 ? state->rules(outer) : RuleState();
  *added.mutable_rule() = rule;
  if (outer < 0) *added.mutable_set_at() = now;
  *state->add_rules() = std::move(added);
  std::sort(state->mutable_rules()->begin(), state->mutable_rules()->end(),
            [](const RuleState& a, const RuleState& b) { return PrefixOf(a) < PrefixOf(b); });
  BeginEdition(state);
  return absl::OkStatus();
}

absl::Status RemoveRule(std::string_view prefix, RetentionState* state) {
  const int index = IndexOfRule(*state, prefix);
  if (index < 0 || PrefixOf(state->rules(index)) != prefix) {
    return ErrorStatus(Error::kRuleNotFound);
  }
  const Mark complete_from = state->rules(index).complete_from();
  state->mutable_rules()->DeleteSubrange(index, 1);
  // A rule with a shorter prefix inherits the keys, but lacks those that the removed rule forgot.
  NoteForgotten(prefix, complete_from, state);
  if (RuleOf(*state, prefix) == nullptr) state->set_has_removed_rule(true);
  BeginEdition(state);
  return absl::OkStatus();
}

absl::Status AddPurge(const datum::config::RetentionPurgeRequest& purge, RetentionState* state) {
  if (state->purges_size() >= kPurgesMax) return ErrorStatus(Error::kRetentionBusy);
  *state->add_purges() = purge;
  BeginEdition(state);
  return absl::OkStatus();
}

void FinishEdition(const Mark& copied_from, RetentionState* state) {
  for (RuleState& rule : *state->mutable_rules()) {
    if (rule.has_complete_from()) continue;
    Mark trimmed;
    trimmed.set_revision(TrimmedTo(state->trims(), {PrefixOf(rule), EndOfPrefix(PrefixOf(rule))}));
    *rule.mutable_complete_from() =
        trimmed.revision() > copied_from.revision() ? trimmed : copied_from;
  }
  EndPurges(state);
  state->set_finished_edition(state->edition());
}

void EndPurges(RetentionState* state) {
  if (!state->purges().empty() || state->has_removed_rule()) {
    state->set_purged_edition(state->edition());
  }
  state->clear_purges();
  state->clear_has_removed_rule();
}

void NoteForgotten(std::string_view key, const Mark& deleted_at, RetentionState* state) {
  const int index = IndexOfRule(*state, key);
  if (index < 0) return;
  RuleState& rule = *state->mutable_rules(index);
  if (rule.has_complete_from() && rule.complete_from().revision() < deleted_at.revision()) {
    *rule.mutable_complete_from() = deleted_at;
  }
}

}  // namespace store
