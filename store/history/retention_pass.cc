// SPDX-License-Identifier: Apache-2.0

#include "store/history/retention_pass.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/status.h"

namespace store {
namespace {

using datum::retention::Step;
using Kind = RetainedCursor::Kind;

constexpr size_t kStepBytes = 1 << 20;

}  // namespace

RetentionPass::RetentionPass(std::shared_ptr<const View> view, int64_t now_ms, int step_records)
    : view_(std::move(view)),
      state_(*view_->retention),
      changes_(view_.get()),
      now_ms_(now_ms),
      step_records_(step_records) {}

absl::StatusOr<std::optional<Step>> RetentionPass::Next() {
  Step step;
  step.set_edition(state_.edition());
  if (stage_ == Stage::kDropping) {
    if (planned_.empty()) RETURN_IF_ERROR(PlanDrops());
    size_t bytes = 0;
    for (int records = 0; !planned_.empty() && records < step_records_ && bytes < kStepBytes;) {
      records += planned_.front().records;
      bytes += planned_.front().drop.key().size();
      *step.add_drops() = std::move(planned_.front().drop);
      planned_.pop_front();
    }
    if (planned_.empty() && !next_key_.has_value()) stage_ = Stage::kCopying;
  } else if (stage_ == Stage::kCopying) {
    RETURN_IF_ERROR(Copy(&step));
  } else {
    if (state_.finished_edition() != state_.edition()) RETURN_IF_ERROR(Finish(&step));
    stage_ = Stage::kDone;
  }
  if (step.drops().empty() && step.adds().empty() && !step.has_finishes()) return std::nullopt;
  return step;
}

absl::Status RetentionPass::PlanDrops() {
  const std::string from = next_key_.value_or("");
  RetainedCursor records(*view_->reader, {from, {}});
  size_t bytes = 0;
  for (int keys = 0; records.Valid() && keys < step_records_ && bytes < kStepBytes; ++keys) {
    bytes += records.key().size();
    PlanDropsOfKey(&records);
  }
  next_key_ = records.Valid() ? std::optional(records.key()) : std::nullopt;
  return records.status();
}

bool RetentionPass::IsPurged(std::string_view key) const {
  return std::ranges::any_of(state_.purges(), [&](const auto& purge) {
    return KeyRangeOf(purge.key(), purge.range_end()).Contains(key);
  });
}

void RetentionPass::PlanDropsOfKey(RetainedCursor* records) {
  const std::string key = records->key();
  const RuleState* const rule = RuleOf(state_, key);
  const bool is_purged = IsPurged(key);
  const auto is_compacted = [&] {
    return records->revision().main <= view_->numbers.compact_revision;
  };
  const auto is_past_age = [&] {
    const int64_t time_ms = records->time_ms() != 0 ? records->time_ms() : rule->set_at().time_ms();
    return (now_ms_ - time_ms) / 1000 >= rule->rule().age_seconds();
  };
  const bool forgets_key = rule == nullptr || (records->kind() == Kind::kDelete && is_compacted() &&
                                               rule->rule().age_seconds() > 0 && is_past_age());
  // Each record decides about the older one, which it has replaced.
  int64_t puts = 0;
  for (bool drops = forgets_key; !drops && records->IsAt(key); records->Next()) {
    puts += records->kind() == Kind::kPut ? 1 : 0;
    const bool is_past_rule =
        puts >= rule->rule().versions() && (rule->rule().age_seconds() == 0 || is_past_age());
    drops = is_compacted() && (is_purged || is_past_rule);
  }
  if (!forgets_key && records->IsAt(key) && records->kind() == Kind::kGap) records->Next();
  std::vector<Planned> parts;
  for (; records->IsAt(key); records->Next()) {
    if (parts.empty() || parts.back().records == step_records_) {
      datum::retention::Drop& drop = parts.emplace_back().drop;
      drop.set_key(key);
      drop.set_revision(records->revision().main);
      drop.set_sub(records->revision().sub);
      drop.set_forgets_key(forgets_key && parts.size() == 1);
    }
    ++parts.back().records;
  }
  // The oldest part goes first, so that the records never have a hole.
  planned_.insert(planned_.end(), parts.rbegin(), parts.rend());
}

absl::Status RetentionPass::FindKeysToCopy() {
  const RuleState& rule = state_.rules(rule_);
  const std::string& prefix = rule.rule().prefix();
  const std::unique_ptr<Cursor> keys = view_->reader->NewCursor(family_, EndOfPrefix(prefix));
  keys->Seek(next_key_.value_or(prefix));
  size_t bytes = 0;
  for (int seen = 0; keys->Valid() && seen < step_records_ && bytes < kStepBytes; keys->Next()) {
    ++seen;
    bytes += keys->key().size();
    if (RuleOf(state_, keys->key()) != &rule) continue;
    Revision newest;
    if (family_ == Family::kDatum) {
      ASSIGN_OR_RETURN(const Datum datum, DecodeDatum(keys->value()));
      newest = datum.mod_revision;
    } else if (keys->value().size() == kRevisionBytes) {
      newest = DecodeRevision(keys->value().data());
    }
    if (family_ == Family::kDatum || newest.main > changes_.floor()) {
      copying_.push_back({std::string(keys->key()), newest});
    }
  }
  next_key_ = keys->Valid() ? std::optional<std::string>(keys->key()) : std::nullopt;
  if (!keys->Valid()) {
    rule_ += family_ == Family::kDeleted ? 1 : 0;
    family_ = family_ == Family::kDatum ? Family::kDeleted : Family::kDatum;
  }
  return keys->status();
}

absl::Status RetentionPass::Copy(Step* step) {
  while (rule_ < state_.rules_size() && state_.rules(rule_).has_complete_from()) ++rule_;
  if (copying_.empty() && rule_ == state_.rules_size()) stage_ = Stage::kFinishing;
  if (copying_.empty() && rule_ < state_.rules_size()) RETURN_IF_ERROR(FindKeysToCopy());
  size_t bytes = 0;
  const auto add = [&](RetainedRecord record) {
    bytes += record.ByteSizeLong();
    *step->add_adds() = std::move(record);
  };
  // Each key is copied newest first, so that its records never have a hole.
  while (!copying_.empty() && step->adds_size() < step_records_ && bytes < kStepBytes) {
    Copying& copying = copying_.front();
    if (copying.next.main > changes_.floor()) {
      ASSIGN_OR_RETURN(RetainedRecord record, changes_.Read(copying.next, /*with_value=*/true));
      add(std::move(record));
      const auto go_back = [&](const Change& change) {
        copying.next = change.previous;
        return absl::OkStatus();
      };
      RETURN_IF_ERROR(changes_.Find(copying.next, go_back).status());
      continue;
    }
    const auto add_compacted = [&](const Datum& datum) {
      RetainedRecord record;
      FillPut(copying.key, datum, record.mutable_change());
      record.set_sub(datum.mod_revision.sub);
      add(std::move(record));
    };
    RETURN_IF_ERROR(view_->keys().Get(copying.key, changes_.floor(), add_compacted).status());
    copying_.pop_front();
  }
  return absl::OkStatus();
}

absl::Status RetentionPass::Finish(Step* step) const {
  Mark* const copied_from = step->mutable_finishes();
  copied_from->set_revision(changes_.floor());
  const auto take_time = [&](const Change& change) {
    copied_from->set_time_ms(change.origin().time_ms);
    return absl::OkStatus();
  };
  return changes_.Find({changes_.floor(), 0}, take_time).status();
}

}  // namespace store
