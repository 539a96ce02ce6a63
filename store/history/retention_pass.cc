// SPDX-License-Identifier: Apache-2.0

#include "store/history/retention_pass.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/status.h"
#include "store/clock/ages.h"
#include "store/format/state_format.h"

namespace store {
namespace {

using datum::retention::Step;
using Kind = RetainedCursor::Kind;

constexpr size_t kStepBytes = 1 << 20;

}  // namespace

absl::StatusOr<uint64_t> BytesToRetain(const View& view, const std::string& prefix) {
  if (RuleOf(*view.retention, prefix) != nullptr) return 0;
  const UncompactedChanges changes(&view);
  const KeySpace keys = view.keys().WithoutValues();
  int steps = 200'000;
  uint64_t bytes = 0;
  const auto add_key = [&](std::string_view key, Revision at) {
    const auto add = [&](const Datum& datum) {
      bytes += RetainedBytes(key, datum.value_bytes(),
                             std::min(datum.origin.user.size(), kOwnNoteBytesMax));
    };
    const auto go_back = [&](const Change& change) {
      add(change.datum);
      bytes += change.message.size();
      at = change.previous;
      return absl::OkStatus();
    };
    while (at.main > changes.FloorOf(key) && --steps > 0) {
      RETURN_IF_ERROR(changes.Find(at, go_back).status());
    }
    return at.main == 0 ? absl::OkStatus() : keys.Get(key, changes.FloorOf(key), add).status();
  };
  absl::Status added;
  const std::string end = EndOfPrefix(prefix);
  RETURN_IF_ERROR(changes.ScanKeys({prefix, end}, [&](std::string_view key, Revision newest) {
    if (RuleOf(*view.retention, key) == nullptr) added = add_key(key, newest);
    return added.ok() && --steps > 0;
  }));
  RETURN_IF_ERROR(added);
  return bytes;
}

RetentionPass::RetentionPass(std::shared_ptr<const View> view, int64_t now_ms, int step_records)
    : view_(std::move(view)),
      state_(*view_->retention),
      changes_(view_.get()),
      use_(view_.get()),
      now_ms_(now_ms),
      step_records_(step_records) {}

absl::StatusOr<std::optional<Step>> RetentionPass::Next() {
  Step step;
  step.set_edition(state_.edition());
  const size_t empty_bytes = step.ByteSizeLong();
  if (stage_ == Stage::kBeginning) {
    RETURN_IF_ERROR(use_.LoadLimits());
    stage_ = Stage::kDropping;
  } else if (stage_ == Stage::kDropping) {
    if (planned_.empty()) RETURN_IF_ERROR(PlanDrops());
    size_t bytes = 0;
    for (int records = 0; !planned_.empty() && records < step_records_ && bytes < kStepBytes;) {
      records += planned_.front().records;
      bytes += planned_.front().drop.key().size();
      *step.add_drops() = std::move(planned_.front().drop);
      planned_.pop_front();
    }
    if (planned_.empty() && !next_key_.has_value()) EndDrops(&step);
  } else if (stage_ == Stage::kCopying) {
    RETURN_IF_ERROR(Copy(&step));
  } else {
    if (state_.finished_edition() != state_.edition()) RETURN_IF_ERROR(Finish(&step));
    stage_ = Stage::kDone;
  }
  if (step.ByteSizeLong() == empty_bytes) return std::nullopt;
  return step;
}

absl::Status RetentionPass::PlanDrops() {
  const std::string from = next_key_.value_or("");
  RetainedCursor records(*view_->reader, {from, {}});
  size_t bytes = 0;
  for (int keys = 0; records.Valid() && keys < step_records_ && bytes < kStepBytes; ++keys) {
    bytes += records.key().size();
    RETURN_IF_ERROR(PlanDropsOfKey(&records));
  }
  next_key_ = records.Valid() ? std::optional(records.key()) : std::nullopt;
  return records.status();
}

void RetentionPass::EndDrops(Step* step) {
  use_.AddRecounts(step);
  step->set_ends_purges(view_->format >= kFormatOfCountedHistory &&
                        (!state_.purges().empty() || state_.has_removed_rule()) &&
                        !std::ranges::all_of(state_.rules(), &RuleState::has_complete_from));
  stage_ = Stage::kCopying;
}

bool RetentionPass::IsPurged(std::string_view key) const {
  return std::ranges::any_of(state_.purges(), [&](const auto& purge) {
    return KeyRangeOf(purge.key(), purge.range_end()).Contains(key);
  });
}

absl::Status RetentionPass::PlanDropsOfKey(RetainedCursor* records) {
  const std::string key = records->key();
  const RuleState* const rule = RuleOf(state_, key);
  const bool is_purged = IsPurged(key);
  const int64_t compacted = view_->CompactRevisionOf(OnlyKey(key));
  const auto is_compacted = [&] { return records->revision().main <= compacted; };
  const bool yields = Yields(rule, view_->trims().yielding_rule());
  const auto yielded_to = [&] {
    return yields ? YieldedTo(view_->trims(), key, records->revision()) : INT64_MAX;
  };
  // To forget the key would make the rule's other keys incomplete, so at first only its values go.
  const bool yields_all = records->kind() == Kind::kDelete && yielded_to() != INT64_MAX;
  const auto is_past_age = [&] {
    const int64_t time_ms = records->time_ms() != 0 ? records->time_ms() : rule->set_at().time_ms();
    return AgeOfRevision(view_->clock(), records->revision().main, time_ms, now_ms_) / 1000 >=
           rule->rule().age_seconds();
  };
  const bool has_ended =
      rule == nullptr || (records->kind() == Kind::kDelete && rule->rule().age_seconds() > 0 &&
                          (is_past_age() || yielded_to() == 1));
  const bool forgets_key = has_ended && (rule == nullptr || is_compacted());
  // Limits leave out what only waits for a compaction, as they do without a rule.
  bool counts = !has_ended && use_.IsLimited(key);
  // Whether a version is dropped depends on the next newer record, which has replaced it.
  int64_t puts = 0;
  for (bool drops = forgets_key; !drops && records->IsAt(key);) {
    puts += records->kind() == Kind::kPut ? 1 : 0;
    const bool is_past_rule =
        yields_all || puts >= yielded_to() ||
        (puts >= rule->rule().versions() && (rule->rule().age_seconds() == 0 || is_past_age()));
    drops = is_compacted() && (is_purged || is_past_rule);
    counts = counts && !drops && !is_past_rule;
    std::optional<Revision> deletion;
    if (records->kind() == Kind::kDelete) deletion = records->revision();
    records->Next();
    if (counts && records->IsAt(key) && records->kind() == Kind::kPut) {
      RETURN_IF_ERROR(use_.Add(records->revision(), deletion));
    }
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
  return absl::OkStatus();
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
    if (family_ == Family::kDatum || newest.main > changes_.FloorOf(keys->key())) {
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
    const int64_t floor = changes_.FloorOf(copying.key);
    if (copying.next.main > floor) {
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
    RETURN_IF_ERROR(view_->keys().Get(copying.key, floor, add_compacted).status());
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
