// SPDX-License-Identifier: Apache-2.0

#include "server/configuration/time_keeper.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <utility>
#include <vector>

#include "glog/logging.h"
#include "store/clock/ages.h"
#include "store/clock/steps.h"
#include "store/format/state_format.h"
#include "store/kv/view.h"
#include "store/policy/policy_state.h"

namespace server {
namespace {

using std::chrono::milliseconds;

// Members read each other's clocks once a second. So their writes have both times for a while.
constexpr base::Duration kSettleTime = milliseconds(2500);
constexpr int64_t kSampleMsMin = 500;
// A restart of all members loses up to this much elapsed time.
constexpr int64_t kSampleMsMax = 600'000;

// The ages at which something expires.
std::vector<int64_t> AwaitedAgesMs(const store::View& view) {
  std::vector<int64_t> ages;
  for (const auto& kept : view.retention->rules()) {
    if (const int64_t seconds = kept.rule().age_seconds(); seconds > 0)
      ages.push_back(std::min(seconds, INT64_MAX / 1000) * 1000);
  }
  for (const auto& [id, record] : view.policy->proposals)
    ages.push_back(store::DueAgeMs(record->proposal()));
  return ages;
}

}  // namespace

void TimeKeeper::Step() {
  const raft::NodeStatus status = gate_->replica().status();
  std::shared_ptr<const store::View> view;
  const auto take = [&](const std::shared_ptr<const store::View>& current) {
    view = current;
    return absl::OkStatus();
  };
  if (!state_->WithView(take).ok()) return;
  const Reading now = {gate_->Now(), gate_->CalendarMs(), view->numbers.revision,
                       view->numbers.applied.index.value(), status.leader == status.self};
  const store::ClockRecord& clock = view->clock();
  if (std::exchange(elapsed_ms_, clock.elapsed_ms()) != clock.elapsed_ms() ||
      clock.samples().empty())
    seen_at_ = now.at;
  if (view->format < store::kFormatOfClock || !gate_->CheckInCharge().ok()) {
    last_ = before_step_ = std::nullopt;
    return;
  }
  // An old state must not get the present time.
  if (status.leader == raft::kNobody || view->numbers.applied.term != status.term ||
      (!now.leads && view->numbers.applied.index < status.commit_index))
    return;
  datum::clock::Tick tick;
  AddStepIfSettled(clock, now, &tick);
  if (now.leads) AddSampleIfDue(*view, now.at, &tick);
  if (!tick.has_sample() && !tick.has_step_from()) return;
  etcdserverpb::InternalRaftRequest command;
  command.set_in_term(status.term.value());
  command.set_time_ms(static_cast<uint64_t>(now.time_ms));
  *command.mutable_retention()->mutable_tick() = std::move(tick);
  // A lost tick makes ages shorter and times less certain. Both are safe.
  gate_->replica().Publish(command.SerializeAsString(), now.at + gate_->options().request_timeout,
                           [](const raft::PublishOutcome&) {});
}

void TimeKeeper::AddStepIfSettled(const store::ClockRecord& clock, const Reading& now,
                                  datum::clock::Tick* tick) {
  const Reading last = std::exchange(last_, now).value_or(now);
  const int64_t step_ms = now.time_ms - last.time_ms - (now.at - last.at) / milliseconds(1);
  // A follower that was suspended sees a step forward that the cluster has not made.
  if ((last.leads && now.leads ? std::abs(step_ms) : -step_ms) > store::kDisorderMsMax) {
    LOG(WARNING) << "clock of the cluster set by_seconds=" << step_ms / 1000
                 << " revision=" << last.revision;
    if (!before_step_) before_step_ = last;
    stepped_at_ = now.at;
  }
  if (!before_step_) return;
  // A leader that has started with the wrong clock has seen no step. Any other leader goes first.
  const bool goes_first = before_step_->leads && now.leads;
  const int waits = !goes_first ? 2 : now.index != before_step_->index ? 1 : 0;
  if (now.at < stepped_at_ + waits * kSettleTime) return;
  const Reading before = *std::exchange(before_step_, std::nullopt);
  const auto is_same = [&](const datum::clock::Step& step) {
    return step.is_measured() && step.to().position() >= before.revision &&
           std::abs(step.from().time_ms() - before.time_ms) <= store::kDisorderMsMax;
  };
  if (!goes_first && std::ranges::any_of(clock.steps(), is_same)) return;
  *tick->mutable_step_from() = store::StampOf(before.revision, before.time_ms);
  tick->set_step_from_index(before.index);
}

void TimeKeeper::AddSampleIfDue(const store::View& view, base::TimePoint now,
                                datum::clock::Tick* tick) {
  const std::vector<int64_t> ages =
      now < sample_due_ ? std::vector<int64_t>() : AwaitedAgesMs(view);
  if (ages.empty()) return;
  datum::clock::Sample sample;
  const int64_t passed_ms = (now - seen_at_) / milliseconds(1);
  sample.set_elapsed_ms(elapsed_ms_ + passed_ms);
  sample.set_revision(view.numbers.revision);
  sample.set_proposal(view.policy->counters.proposal_id());
  if (const auto& samples = view.clock().samples(); !samples.empty()) {
    const datum::clock::Sample& newest = *samples.rbegin();
    const auto [shortest, longest] = std::ranges::minmax(ages);
    const bool all_is_old = newest.revision() == sample.revision() &&
                            newest.proposal() == sample.proposal() &&
                            elapsed_ms_ - newest.elapsed_ms() >= longest;
    if (all_is_old ||
        passed_ms < std::clamp(shortest / store::kSamplesPerAge, kSampleMsMin, kSampleMsMax))
      return;
  }
  *tick->mutable_sample() = std::move(sample);
  sample_due_ = now + milliseconds(kSampleMsMin);
}

}  // namespace server
