// SPDX-License-Identifier: Apache-2.0

#include "server/features/configuration/retention_keeper.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/format/state_format.h"

namespace server {
namespace {

constexpr base::Duration kIdlePause = std::chrono::milliseconds(25);
constexpr base::Duration kPendingPause = std::chrono::milliseconds(1);
constexpr base::Duration kRetryPause = std::chrono::seconds(5);
constexpr base::Duration kRecountPause = std::chrono::milliseconds(500);
// A pass reads all retained records. A rest of ten times its length keeps the CPU load low.
constexpr int kRestPerWork = 10;
constexpr int64_t kAgeCheckSecondsMax = 60;

}  // namespace

base::Duration RetentionKeeper::Step() {
  if (*publish_state_ == PublishState::kPending) return kPendingPause;
  const raft::NodeStatus status = gate_->replica().status();
  // A pass must see all steps of earlier leaders. Otherwise it could copy what they have dropped.
  const bool leads = status.leader == status.self && state_->applied_term() == status.term &&
                     gate_->CheckInCharge().ok();
  const bool has_failed = publish_state_->exchange(PublishState::kNone) == PublishState::kFailed;
  if (!leads || has_failed || term_ != status.term) pass_.reset();
  if (!leads || has_failed || status.state_lost) return kIdlePause;
  const absl::Status advanced =
      state_->WithView([&](const auto& view) { return Advance(view, status.term); });
  if (!advanced.ok()) {
    LOG(WARNING) << "retention delayed cause=" << base::Quoted(advanced.message());
    pass_.reset();
    retry_at_ = gate_->Now() + kRetryPause;
  }
  return pass_.has_value() ? base::Duration::zero() : kIdlePause;
}

absl::Status RetentionKeeper::Advance(const std::shared_ptr<const store::View>& view,
                                      raft::Term term) {
  const auto& state = *view->retention;
  if (pass_.has_value() && (pass_->view().retention->edition() != state.edition() ||
                            pass_->view().backing != view->backing)) {
    pass_.reset();
  }
  const base::TimePoint now = gate_->Now();
  if (!pass_.has_value()) {
    if (std::exchange(tried_edition_, state.edition()) == state.edition() && now < retry_at_) {
      return absl::OkStatus();
    }
    const bool may_drop = view->numbers.compact_revision != passed_compaction_ || now >= ages_due_;
    const bool is_due =
        state.finished_edition() != state.edition() ||
        // After a trim, a pass begins at once, because writes may wait for the space.
        (!state.rules().empty() && view->trims().edition() != passed_trims_) ||
        (!state.rules().empty() && now >= rested_at_ && (may_drop || NeedsRecount(*view, now)));
    if (!is_due) return absl::OkStatus();
    pass_.emplace(view, gate_->CalendarMs());
    // If this pass is cut off, another one is due.
    ages_due_ = now;
    term_ = term;
    began_ = now;
  }
  if (pass_->done()) {
    Finish();
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(std::optional<datum::retention::Step> step, pass_->Next());
  return step.has_value() ? PublishStep(*std::move(step)) : absl::OkStatus();
}

absl::Status RetentionKeeper::PublishStep(datum::retention::Step step) {
  if (!step.adds().empty() && (state_->no_space() || step.ByteSizeLong() > quota_->SpareBytes())) {
    return absl::ResourceExhaustedError("there is no space to copy the history of a new rule");
  }
  etcdserverpb::InternalRaftRequest command;
  command.set_in_term(term_.value());
  *command.mutable_retention()->mutable_step() = std::move(step);
  *publish_state_ = PublishState::kPending;
  gate_->replica().Publish(
      command.SerializeAsString(), gate_->Now() + gate_->options().request_timeout,
      [publish_state = publish_state_](const raft::PublishOutcome& outcome) {
        const bool is_applied =
            outcome.kind == raft::PublishOutcome::Kind::kApplied && outcome.result.status.ok();
        *publish_state = is_applied ? PublishState::kNone : PublishState::kFailed;
      });
  return absl::OkStatus();
}

bool RetentionKeeper::NeedsRecount(const store::View& view, base::TimePoint now) {
  if (now < recount_due_ || view.format < store::kFormatOfCountedHistory) return false;
  recount_due_ = now + kRecountPause;
  std::string seen;
  for (const store::LimitState& state : state_->limits()) {
    const auto overlaps = [&prefix = state.limit().prefix()](const store::RuleState& kept) {
      return prefix.starts_with(kept.rule().prefix()) || kept.rule().prefix().starts_with(prefix);
    };
    const bool has_history =
        state.retained_bytes() > 0 || std::ranges::any_of(view.retention->rules(), overlaps);
    if (state.limit().bytes_max() <= 0 || !has_history) continue;
    absl::StrAppend(&seen, state.limit().SerializeAsString(), state.retained_bytes(), " ",
                    view.numbers.retained_bytes);
  }
  return std::exchange(counted_, seen) != seen;
}

void RetentionKeeper::Finish() {
  const base::TimePoint now = gate_->Now();
  passed_compaction_ = pass_->view().numbers.compact_revision;
  passed_trims_ = pass_->view().trims().edition();
  rested_at_ = now + kRestPerWork * (now - began_);
  ages_due_ = base::kForever;
  for (const auto& rule : pass_->view().retention->rules()) {
    if (rule.rule().age_seconds() == 0) continue;
    const std::chrono::seconds pause(std::min(rule.rule().age_seconds(), kAgeCheckSecondsMax));
    ages_due_ = std::min(ages_due_, now + pause);
  }
  pass_.reset();
}

}  // namespace server
