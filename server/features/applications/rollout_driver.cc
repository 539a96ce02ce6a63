// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/rollout_driver.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "store/policy/stages.h"

namespace server {
namespace {

using datum::applications::Application;
using datum::policy::Canary;
using std::chrono::milliseconds;

constexpr size_t kCanaryNameBytes = 64;
constexpr size_t kCanariesShown = 200;
// A canary reports only once a second, so a shorter timeout would fail healthy canaries.
constexpr int64_t kTimeoutMinMs = 5'000;
// The change may be why a canary has stopped. So each stopped canary blocks the rollout, unless
// this many other canaries of its program have not stopped.
constexpr int kLivingForEachStop = 3;
constexpr char kHasStopped[] = " has stopped. If the change is not the cause, resume the rollout";
constexpr char kMayMove[] = "applications may still be on their way to another member";

bool IsLabel(const std::string& stage) {
  return store::Stage::Of(stage).kind == store::Stage::kLabel;
}

// Returns the name of the first canary with this state, followed by `text`. Empty if there is none.
std::string NameWith(Canary::State state, const std::vector<Canary>& canaries, const char* text) {
  const auto found = std::ranges::find(canaries, state, &Canary::state);
  return found == canaries.end() ? "" : found->name() + text;
}

// Says why the change may have ended a canary, or returns "". No stage goes on in that case.
std::string WhyCanariesBlock(const std::vector<Canary>& canaries, const store::Strategy& strategy) {
  // The canaries of a label, such as a zone, count apart: the change may harm only that zone.
  const auto group_of = [&](const Canary& one) {
    return std::pair(ProgramOf(one.name()),
                     IsLabel(strategy.stages(one.stage())) ? one.stage() : -1);
  };
  std::map<std::pair<std::string_view, int>, int> balance;
  for (const Canary& one : canaries)
    balance[group_of(one)] += one.state() == Canary::STOPPED ? -kLivingForEachStop : 1;
  for (const Canary& one : canaries) {
    if (one.state() == Canary::STOPPED && balance[group_of(one)] < 0)
      return one.name() + kHasStopped;
  }
  return NameWith(Canary::MISSING, canaries, " is not connected");
}

}  // namespace

struct RolloutDriver::Observation {
  const datum::policy::Rollout& rollout() const { return record.proposal().rollout(); }
  int64_t TriedMs(const Application& one) const {
    return one.report().rollout() == record.proposal().id() ? one.report().tried_ms() : 0;
  }

  const store::ProposalRecord& record;
  std::map<uint64_t, const Application*> listed;
  std::map<uint64_t, const Application*> failed;
  std::set<uint64_t> stopped;
  // The applications that read a changed key.
  Audience::Reports audience;
  // The canaries that are connected.
  Audience::Reports connected;
  std::vector<Canary> canaries;
  bool is_truncated = false;
  bool lacks_member = false;
};

void RolloutDriver::ReadListing(const datum::applications::ListResponse& listing,
                                Observation* seen) {
  std::set<uint64_t> silent(listing.removed_ids().begin(), listing.removed_ids().end());
  // A member that is silent in the first listing counts as a new fault: it may have just hung.
  if (!silent_members_) silent_members_ = silent;
  const auto note_end = [seen](const Application& one) {
    const auto& report = one.report();
    if (report.stops()) seen->stopped.insert(report.id());
    if (report.rollout() == seen->record.proposal().id() && !report.trial_failure().empty())
      seen->failed[report.id()] = &one;
  };
  for (const auto& member : listing.members()) {
    if (member.outcome() != datum::applications::MemberApplications::ANSWERED) {
      silent.insert(member.id());
      seen->lacks_member = true;
    }
    seen->is_truncated |= member.left_out() > 0;
    for (const Application& one : member.departed()) note_end(one);
    for (const Application& one : member.applications()) {
      note_end(one);
      // The member that an application has left may still list its older report.
      const Application*& newest = seen->listed[one.report().id()];
      if (newest == nullptr || seen->TriedMs(one) > seen->TriedMs(*newest)) newest = &one;
    }
  }
  if (!std::ranges::includes(*silent_members_, silent)) NoteFault();
  silent_members_ = std::move(silent);
  // A truncated listing may lack a canary, which must not count as dead.
  if (seen->is_truncated) NoteFault();
  for (const auto& [id, one] : seen->listed) {
    if (!seen->stopped.contains(id) && audience_.Has(one->report()))
      seen->audience.push_back(&one->report());
  }
}

void RolloutDriver::CheckCanaries(Observation* seen, Step* step) {
  const milliseconds timeout(
      std::max(store::OrOneMinute(seen->rollout().strategy().timeout_ms()), kTimeoutMinMs));
  const auto fail = [&](const Canary& canary, const std::string& what, const Application* culprit) {
    if (step->has_fail()) return;
    step->mutable_fail()->set_reason(canary.name() + what);
    if (culprit != nullptr) *step->mutable_fail()->mutable_culprit() = *culprit;
  };
  seen->canaries.assign(seen->record.canaries().begin(), seen->record.canaries().end());
  auto earlier = std::exchange(liveness_, {});
  for (Canary& canary : seen->canaries) {
    const uint64_t id = canary.id();
    if (canary.state() == Canary::STOPPED) continue;
    Liveness& liveness = liveness_[id] =
        earlier.try_emplace(id, Liveness{now_, now_}).first->second;
    if (seen->failed.contains(id)) {
      fail(canary, " has refused it, or is unhealthy", seen->failed[id]);
    } else if (seen->stopped.contains(id)) {
      canary.set_state(Canary::STOPPED);
      if (!step->has_fail()) step->mutable_stopped()->add_all()->set_id(id);
    } else if (!seen->listed.contains(id)) {
      canary.set_state(Canary::MISSING);
      if (now_ >= std::max(liveness.listed_at + common::Verdicts::kTimeToMove,
                           fault_at_ + common::Verdicts::kTimeToReturn))
        fail(canary, " has died, or has lost its connection", nullptr);
    } else {
      const Application& one = *seen->listed[id];
      liveness.listed_at = now_;
      if (std::exchange(liveness.tried_ms, seen->TriedMs(one)) != seen->TriedMs(one))
        liveness.heard_at = now_;
      if (now_ >= std::max<base::Duration>(liveness.heard_at + timeout,
                                           fault_at_ + common::Verdicts::kTimeToReturn))
        fail(canary,
             absl::StrCat(" has given no sign of health for ", timeout.count() / 1000, " s"), &one);
      if (liveness.tried_ms > 0)
        canary.set_state(one.report().needs_restart().empty() ? Canary::HEALTHY
                                                              : Canary::NEEDS_RESTART);
      canary.set_client(one.client());
      seen->connected.push_back(&one.report());
    }
  }
}

std::string RolloutDriver::Choose(const Observation& seen, const store::Canaries& taken,
                                  Step* step) const {
  // A stage chooses once, so it must see the whole fleet.
  if (now_ < fault_at_ + common::Verdicts::kTimeToMove) return kMayMove;
  const std::string& text = seen.rollout().strategy().stages(seen.rollout().stage());
  const store::Stage stage = store::Stage::Of(text);
  const bool is_label = stage.kind == store::Stage::kLabel;
  const std::string who = is_label ? "no application with the label " + text : "no application";
  std::string lack = who + " reads the changed keys";
  Audience::Reports others;
  int64_t own = 0;
  for (const Audience::Report* one : seen.audience) {
    // A process in two rollouts could pass one of them only thanks to the values of the other.
    const int64_t rollout = store::RolloutOfProcess(taken, one->id());
    if (rollout != 0 && rollout != seen.record.proposal().id()) {
      lack = absl::StrCat("its applications take part in rollout ", rollout,
                          ". To replace that one, abort it");
      // A rollout that has canaries skips this process, so two rollouts never wait for each other.
      if (seen.connected.empty()) return lack;
    } else if (is_label && std::ranges::count(one->labels(), text) == 0) {
      continue;
    } else if (taken.contains(one->id())) {
      ++own;
    } else if (one->tries()) {
      others.push_back(one);
    } else {
      lack = who +
             " can try a change. They have older libraries or no good values yet, or are still "
             "starting";
    }
  }
  const int64_t all = own + std::ssize(others);
  if (all == 0) return lack;
  const int64_t size = is_label                             ? all
                       : stage.kind == store::Stage::kCount ? stage.number
                                                            : (all * stage.number + 99) / 100;
  others = FirstWithTheirProcesses(audience_.Order(std::move(others), seen.connected),
                                   std::max<int64_t>(size - own, 0), seen.connected);
  if (taken.size() + others.size() > store::kCanariesMax)
    return absl::StrCat("all rollouts together can have ", store::kCanariesMax, " canaries");
  Step::Canaries& chosen = *step->mutable_choose();
  for (const Audience::Report* one : others) {
    Canary& canary = *chosen.add_all();
    canary.set_id(one->id());
    canary.set_name(base::AsUtf8(one->name(), kCanaryNameBytes));
    canary.set_stage(seen.rollout().stage());
  }
  return "";
}

std::string RolloutDriver::Bake(const Observation& seen, base::Duration elapsed, Step* step) {
  const store::Strategy& strategy = seen.rollout().strategy();
  const auto untried = audience_.FindUntried(seen.record.untried(), seen.audience, seen.connected);
  if (untried.SerializeAsString() != seen.record.untried().SerializeAsString()) {
    *step->mutable_untried() = untried;
    return "";
  }
  std::string lack = NameWith(
      Canary::NEEDS_RESTART, seen.canaries,
      " needs a restart for some settings, so it cannot try them. Promote or abort the rollout");
  if (lack.empty()) lack = NameWith(Canary::PENDING, seen.canaries, " has not accepted it yet");
  if (!lack.empty()) return lack;
  const std::string& stage = strategy.stages(seen.rollout().stage());
  const auto has_label = [&](const auto* one) {
    return std::ranges::count(one->labels(), stage) > 0;
  };
  if (IsLabel(stage) && std::ranges::none_of(seen.connected, has_label))
    return "each canary with this label" + std::string(kHasStopped);
  // Only the time between two consecutive listings with healthy canaries counts as bake time.
  if (std::exchange(baked_at_, now_) == now_ - elapsed) {
    baked_ += elapsed;
  } else {
    done_at_.reset();
  }
  const milliseconds bake(strategy.bake_ms());
  if (baked_ < bake) {
    if (baked_ - milliseconds(seen.record.baked_ms()) >=
        std::max<base::Duration>(bake / 10, std::chrono::minutes(1)))
      step->set_baked_ms(baked_ / milliseconds(1));
    return "";
  }
  baked_ = bake;
  done_at_ = done_at_.value_or(now_);
  // A frozen canary is still listed for a while. So each must report its health after the bake.
  for (const Canary& canary : seen.canaries) {
    if (canary.state() == Canary::STOPPED) continue;
    const Liveness& liveness = liveness_.at(canary.id());
    if (liveness.heard_at > *done_at_ && liveness.tried_ms >= std::max<int64_t>(bake.count(), 2))
      continue;
    return now_ < liveness.heard_at + 3 * kGapMax ? "" : canary.name() + " gives no sign of health";
  }
  if (seen.rollout().stage() + 1 == strategy.stages_size()) {
    lack = audience_.LackOf(untried);
    if (!lack.empty()) return lack + ". Promote the rollout, or abort it and use larger stages";
    // Only after its start is it known whether that program can try the change.
    if (const Audience::Report* const starting = FindStarting(seen.audience, seen.connected))
      return starting->name() + " is still starting";
    // Applications of a hung member are not listed until their timeouts move them to another one.
    if (now_ < fault_at_ + (seen.lacks_member ? common::Verdicts::kTimeToReturn
                                              : common::Verdicts::kTimeToMove))
      return kMayMove;
  }
  step->set_pass(true);
  return "";
}

std::optional<RolloutDriver::Step> RolloutDriver::Decide(
    const store::ProposalRecord& record, const store::Canaries& taken,
    const datum::applications::ListResponse& listing, base::Duration elapsed) {
  elapsed = std::min(elapsed, kGapMax);
  now_ += elapsed;
  Observation seen = {record};
  const datum::policy::Rollout& rollout = seen.rollout();
  if (std::exchange(stage_, rollout.stage()) != rollout.stage() || !store::HasChosen(rollout)) {
    baked_ = milliseconds(record.baked_ms());
    baked_at_ = base::Duration::min();
  }
  Step step;
  step.set_id(record.proposal().id());
  step.set_edition(record.edition());
  ReadListing(listing, &seen);
  CheckCanaries(&seen, &step);

  std::string waiting = WhyCanariesBlock(seen.canaries, rollout.strategy());
  if (seen.is_truncated && !store::HasPassedAll(rollout))
    waiting =
        "a member has more readers of these keys than it can list. Promote or abort the rollout";
  if (rollout.is_paused())
    waiting = rollout.was_restored() ? "the cluster was restored. Resume or abort the rollout"
                                     : "it is paused";
  if (waiting.empty() && step.move_case() == Step::MOVE_NOT_SET) {
    if (store::HasPassedAll(rollout)) {
      step.set_write(true);
    } else {
      waiting = store::HasChosen(rollout) ? Bake(seen, elapsed, &step) : Choose(seen, taken, &step);
    }
  }

  progress_.set_stage(rollout.stage());
  progress_.set_waiting(base::AsUtf8(waiting));
  progress_.set_baked_ms(baked_ / milliseconds(1));
  progress_.set_applications(static_cast<int>(seen.audience.size()));
  std::ranges::stable_sort(seen.canaries, {}, &Canary::state);
  seen.canaries.resize(std::min(seen.canaries.size(), kCanariesShown));
  progress_.mutable_canaries()->Assign(seen.canaries.begin(), seen.canaries.end());
  if (step.move_case() == Step::MOVE_NOT_SET) return std::nullopt;
  return step;
}

}  // namespace server
