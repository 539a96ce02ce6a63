// SPDX-License-Identifier: Apache-2.0

#include "server/features/configuration/time_keeper.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/crc32c.h"
#include "base/file.h"
#include "glog/logging.h"
#include "store/clock/ages.h"
#include "store/clock/steps.h"
#include "store/format/state_format.h"
#include "store/kv/view.h"
#include "store/policy/policy_state.h"

namespace server {
namespace {

using std::chrono::milliseconds;

// Members read each other's clocks once a second. So for a while after a step, some writes still
// have the old time.
constexpr base::Duration kSettleTime = milliseconds(2500);
constexpr int64_t kSampleMsMin = 500;
// A restart of all members loses up to this much elapsed time.
constexpr int64_t kSampleMsMax = 600'000;

std::string LineOf(int64_t time_ms, int64_t revision, uint64_t index) {
  const std::string numbers = absl::StrCat(time_ms, " ", revision, " ", index, " ");
  return absl::StrCat(numbers, base::Crc32c(numbers), "\n");
}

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
  // A member that lags must not pair the present time with an old revision.
  if (status.leader == raft::kNobody || view->numbers.applied.term != status.term ||
      (!now.leads && view->numbers.applied.index < status.commit_index))
    return;
  datum::clock::Tick tick;
  AddStepIfSettled(clock, now, &tick);
  if (!before_step_) SaveIfDue(now);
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

TimeKeeper::Reading TimeKeeper::Load(const Reading& now) const {
  const auto file = base::PosixFileSystem().Open(path_, /*create=*/false);
  const std::string line = file.ok() ? (*file)->ReadAt(0, 100).value_or("") : "";
  const std::vector<std::string> words = absl::StrSplit(line, ' ');
  Reading saved = {.at = now.at};
  const bool is_whole = words.size() > 3 && absl::SimpleAtoi(words[0], &saved.time_ms) &&
                        absl::SimpleAtoi(words[1], &saved.revision) &&
                        absl::SimpleAtoi(words[2], &saved.index) &&
                        line.starts_with(LineOf(saved.time_ms, saved.revision, saved.index));
  return is_whole && saved.revision <= now.revision && saved.index <= now.index ? saved : now;
}

// A crash can only leave an older reading, which is still true. So the file needs no sync.
void TimeKeeper::SaveIfDue(const Reading& now) {
  if (now.index == saved_.index && now.at < saved_.at + milliseconds(1000)) return;
  saved_ = now;
  if (const auto file = base::PosixFileSystem().Open(path_, /*create=*/true); file.ok())
    (*file)->WriteAt(0, LineOf(now.time_ms, now.revision, now.index)).IgnoreError();
}

void TimeKeeper::AddStepIfSettled(const store::ClockRecord& clock, const Reading& now,
                                  datum::clock::Tick* tick) {
  const Reading last = last_ ? *last_ : Load(now);
  last_ = now;
  const int64_t step_ms = now.time_ms - last.time_ms - (now.at - last.at) / milliseconds(1);
  // A follower that was suspended sees a step forward that the cluster has not made.
  if ((last.leads && now.leads ? std::abs(step_ms) : -step_ms) > store::kDisorderMsMax) {
    LOG(WARNING) << "clock of the cluster set by_seconds=" << step_ms / 1000
                 << " revision=" << last.revision;
    if (!before_step_) before_step_ = last;
    stepped_at_ = now.at;
  }
  if (!before_step_) return;
  // A follower reports the step too, because a leader that has started with the wrong clock has
  // seen none. The follower waits longer, so that a leader that has seen the step goes first.
  const int waits = !now.leads ? 2 : now.index != before_step_->index ? 1 : 0;
  if (now.at < stepped_at_ + waits * kSettleTime) return;
  const Reading before = *std::exchange(before_step_, std::nullopt);
  // A follower can have a wrong calendar until it has heard all clocks.
  if (!now.leads &&
      !store::GoesBack(before.time_ms + (now.at - before.at) / milliseconds(1), now.time_ms))
    return;
  const auto is_same = [&](const datum::clock::Step& step) {
    const int64_t later_ms = step.from().time_ms() - before.time_ms;
    // A member that was away has an old reading.
    const int64_t newer = later_ms > store::kDisorderMsMax ? 1 : 0;
    return step.is_measured() && later_ms >= -store::kDisorderMsMax &&
           step.to().position() >= before.revision + newer;
  };
  if (!(before.leads && now.leads) && std::ranges::any_of(clock.steps(), is_same)) return;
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
  int64_t pause_ms = kSampleMsMin;
  if (const auto& samples = view.clock().samples(); !samples.empty()) {
    const datum::clock::Sample& newest = *samples.rbegin();
    const auto [shortest, longest] = std::ranges::minmax(ages);
    const bool all_is_old = newest.revision() == sample.revision() &&
                            newest.proposal() == sample.proposal() &&
                            elapsed_ms_ - newest.elapsed_ms() >= longest;
    pause_ms = std::clamp(shortest / store::kSamplesPerAge, kSampleMsMin, kSampleMsMax);
    if (all_is_old || passed_ms < pause_ms) return;
  }
  *tick->mutable_sample() = std::move(sample);
  // An alarm may refuse the tick. But a new rule with a shorter age must not wait long.
  sample_due_ = now + milliseconds(std::min(pause_ms, 20 * kSampleMsMin));
}

}  // namespace server
