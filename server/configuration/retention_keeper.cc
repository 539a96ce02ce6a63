// SPDX-License-Identifier: Apache-2.0

#include "server/configuration/retention_keeper.h"

#include <algorithm>
#include <utility>

#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"

namespace server {
namespace {

constexpr base::Duration kIdlePause = std::chrono::milliseconds(25);
constexpr base::Duration kProposalPause = std::chrono::milliseconds(1);
constexpr base::Duration kRetryPause = std::chrono::seconds(5);
// A pass reads all retained records. Rests keep that to a small share of a core.
constexpr int kRestPerWork = 10;
constexpr int64_t kAgeCheckSecondsMax = 60;

}  // namespace

base::Duration RetentionKeeper::Step() {
  if (*proposal_ == Proposal::kPending) return kProposalPause;
  const raft::NodeStatus status = gate_->replica().status();
  // A pass must see all steps of earlier leaders. Otherwise it could copy what they have dropped.
  const bool leads = status.leader == status.self && state_->applied_term() == status.term;
  const bool has_failed = proposal_->exchange(Proposal::kNone) == Proposal::kFailed;
  if (!leads || has_failed || term_ != status.term) pass_.reset();
  if (!leads || has_failed || gate_->Now() < retry_at_) return kIdlePause;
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
    const bool may_drop = view->numbers.compact_revision != passed_compaction_ || now >= ages_due_;
    const bool is_due = state.finished_edition() != state.edition() ||
                        (!state.rules().empty() && may_drop && now >= rested_at_);
    if (!is_due) return absl::OkStatus();
    pass_.emplace(view, gate_->CalendarMs());
    term_ = term;
    began_ = now;
  }
  if (pass_->done()) {
    Finish();
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(std::optional<datum::retention::Step> step, pass_->Next());
  return step.has_value() ? Propose(*std::move(step)) : absl::OkStatus();
}

absl::Status RetentionKeeper::Propose(datum::retention::Step step) {
  const uint64_t size = static_cast<uint64_t>(state_->size_bytes()) + step.ByteSizeLong();
  if (!step.adds().empty() && (state_->no_space() || size > quota_bytes_)) {
    return absl::ResourceExhaustedError("there is no space to copy the history of a new rule");
  }
  etcdserverpb::InternalRaftRequest command;
  command.set_in_term(term_.value());
  *command.mutable_retention()->mutable_step() = std::move(step);
  *proposal_ = Proposal::kPending;
  gate_->replica().Publish(
      command.SerializeAsString(), gate_->Now() + gate_->options().request_timeout,
      [proposal = proposal_](const raft::PublishOutcome& outcome) {
        const bool is_applied =
            outcome.kind == raft::PublishOutcome::Kind::kApplied && outcome.result.status.ok();
        *proposal = is_applied ? Proposal::kNone : Proposal::kFailed;
      });
  return absl::OkStatus();
}

void RetentionKeeper::Finish() {
  const base::TimePoint now = gate_->Now();
  passed_compaction_ = pass_->view().numbers.compact_revision;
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
