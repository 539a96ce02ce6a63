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
// A canary reports only each second.
constexpr int64_t kTimeoutMinMs = 5'000;
// The value may be what makes a program stop. So many canaries of that program must show otherwise.
constexpr int kLivingForEachStop = 3;
constexpr char kHasStopped[] = " has stopped. If the change is not the cause, resume the rollout";
constexpr char kMayMove[] = "applications may still be on their way to another member";

bool IsLabel(const std::string& stage) {
  return store::Stage::Of(stage).kind == store::Stage::kLabel;
}

// Empty if no canary has this state.
std::string NameWith(Canary::State state, const std::vector<Canary>& canaries, const char* text) {
  const auto found = std::ranges::find(canaries, state, &Canary::state);
  return found == canaries.end() ? "" : found->name() + text;
}

// Nobody else may get the values while they may have ended a canary.
std::string DoubtAbout(const std::vector<Canary>& canaries, const store::Strategy& strategy) {
  // One zone cannot speak for another.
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

struct RolloutDriver::Scene {
  const datum::policy::Rollout& rollout() const { return record.proposal().rollout(); }
  int64_t TriedMs(const Application& one) const {
    return one.report().rollout() == record.proposal().id() ? one.report().tried_ms() : 0;
  }

  const store::ProposalRecord& record;
  std::map<uint64_t, const Application*> listed;
  std::map<uint64_t, const Application*> failed;
  std::set<uint64_t> stopped;
  // These applications read a changed key.
  Audience::Reports audience;
  // These canaries are connected.
  Audience::Reports living;
  std::vector<Canary> canaries;
  bool is_cut = false;
  bool lacks_member = false;
};

void RolloutDriver::SortOut(const datum::applications::ListResponse& listing, Scene* scene) {
  std::set<uint64_t> silent(listing.removed_ids().begin(), listing.removed_ids().end());
  // A member that is silent at the first look may have hung only a moment ago.
  if (!silent_members_) silent_members_ = silent;
  const auto note_end = [scene](const Application& one) {
    const auto& report = one.report();
    if (report.stops()) scene->stopped.insert(report.id());
    if (report.rollout() == scene->record.proposal().id() && !report.trial_failure().empty())
      scene->failed[report.id()] = &one;
  };
  for (const auto& member : listing.members()) {
    if (member.outcome() != datum::applications::MemberApplications::ANSWERED) {
      silent.insert(member.id());
      scene->lacks_member = true;
    }
    scene->is_cut |= member.left_out() > 0;
    for (const Application& one : member.departed()) note_end(one);
    for (const Application& one : member.applications()) {
      note_end(one);
      // The member that an application has left may still list its older report.
      const Application*& newest = scene->listed[one.report().id()];
      if (newest == nullptr || scene->TriedMs(one) > scene->TriedMs(*newest)) newest = &one;
    }
  }
  if (!std::ranges::includes(*silent_members_, silent)) NoteFault();
  silent_members_ = std::move(silent);
  // A canary that is left out has not died.
  if (scene->is_cut) NoteFault();
  for (const auto& [id, one] : scene->listed) {
    if (!scene->stopped.contains(id) && audience_.Has(one->report()))
      scene->audience.push_back(&one->report());
  }
}

void RolloutDriver::CallRoll(Scene* scene, Step* step) {
  const milliseconds timeout(
      std::max(store::OrOneMinute(scene->rollout().strategy().timeout_ms()), kTimeoutMinMs));
  const auto fail = [&](const Canary& canary, const std::string& what, const Application* culprit) {
    if (step->has_fail()) return;
    step->mutable_fail()->set_reason(canary.name() + what);
    if (culprit != nullptr) *step->mutable_fail()->mutable_culprit() = *culprit;
  };
  scene->canaries.assign(scene->record.canaries().begin(), scene->record.canaries().end());
  auto earlier = std::exchange(signs_, {});
  for (Canary& canary : scene->canaries) {
    const uint64_t id = canary.id();
    if (canary.state() == Canary::STOPPED) continue;
    Signs& signs = signs_[id] = earlier.try_emplace(id, Signs{now_, now_}).first->second;
    if (scene->failed.contains(id)) {
      fail(canary, " has refused it, or is unhealthy", scene->failed[id]);
    } else if (scene->stopped.contains(id)) {
      canary.set_state(Canary::STOPPED);
      if (!step->has_fail()) step->mutable_stopped()->add_all()->set_id(id);
    } else if (!scene->listed.contains(id)) {
      canary.set_state(Canary::MISSING);
      if (now_ >= std::max(signs.listed_at + common::Verdicts::kTimeToMove,
                           fault_at_ + common::Verdicts::kTimeToReturn))
        fail(canary, " has died, or has lost its connection", nullptr);
    } else {
      const Application& one = *scene->listed[id];
      signs.listed_at = now_;
      if (std::exchange(signs.tried_ms, scene->TriedMs(one)) != scene->TriedMs(one))
        signs.heard_at = now_;
      if (now_ >= std::max<base::Duration>(signs.heard_at + timeout,
                                           fault_at_ + common::Verdicts::kTimeToReturn))
        fail(canary,
             absl::StrCat(" has given no sign of health for ", timeout.count() / 1000, " s"), &one);
      if (signs.tried_ms > 0)
        canary.set_state(one.report().needs_restart().empty() ? Canary::HEALTHY
                                                              : Canary::NEEDS_RESTART);
      canary.set_client(one.client());
      scene->living.push_back(&one.report());
    }
  }
}

std::string RolloutDriver::Choose(const Scene& scene, const store::Canaries& taken,
                                  Step* step) const {
  // A stage chooses once, so it must see the whole fleet.
  if (now_ < fault_at_ + common::Verdicts::kTimeToMove) return kMayMove;
  const std::string& text = scene.rollout().strategy().stages(scene.rollout().stage());
  const store::Stage stage = store::Stage::Of(text);
  const bool is_label = stage.kind == store::Stage::kLabel;
  const std::string who = is_label ? "no application with the label " + text : "no application";
  std::string lack = who + " reads the changed keys";
  Audience::Reports others;
  int64_t own = 0;
  for (const Audience::Report* one : scene.audience) {
    // A process in two rollouts could pass one of them only thanks to the values of the other.
    const int64_t rollout = store::RolloutOfProcess(taken, one->id());
    if (rollout != 0 && rollout != scene.record.proposal().id()) {
      lack = absl::StrCat("its applications take part in rollout ", rollout,
                          ". To replace that one, abort it");
      // One that has begun goes on with the others, so that two never wait for each other.
      if (scene.living.empty()) return lack;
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
  others = FirstWithTheirProcesses(audience_.Order(std::move(others), scene.living),
                                   std::max<int64_t>(size - own, 0), scene.living);
  if (taken.size() + others.size() > store::kCanariesMax)
    return absl::StrCat("all rollouts together can have ", store::kCanariesMax, " canaries");
  Step::Canaries& chosen = *step->mutable_choose();
  for (const Audience::Report* one : others) {
    Canary& canary = *chosen.add_all();
    canary.set_id(one->id());
    canary.set_name(base::AsUtf8(one->name(), kCanaryNameBytes));
    canary.set_stage(scene.rollout().stage());
  }
  return "";
}

std::string RolloutDriver::Bake(const Scene& scene, base::Duration elapsed, Step* step) {
  const store::Strategy& strategy = scene.rollout().strategy();
  const auto untried = audience_.FindUntried(scene.record.untried(), scene.audience, scene.living);
  if (untried.SerializeAsString() != scene.record.untried().SerializeAsString()) {
    *step->mutable_untried() = untried;
    return "";
  }
  std::string lack = NameWith(
      Canary::NEEDS_RESTART, scene.canaries,
      " needs a restart for some settings, so it cannot try them. Promote or abort the rollout");
  if (lack.empty()) lack = NameWith(Canary::PENDING, scene.canaries, " has not accepted it yet");
  if (!lack.empty()) return lack;
  const std::string& stage = strategy.stages(scene.rollout().stage());
  const auto has_label = [&](const auto* one) {
    return std::ranges::count(one->labels(), stage) > 0;
  };
  if (IsLabel(stage) && std::ranges::none_of(scene.living, has_label))
    return "each canary with this label" + std::string(kHasStopped);
  // Only the time between two good looks counts.
  if (std::exchange(baked_at_, now_) == now_ - elapsed) {
    baked_ += elapsed;
  } else {
    done_at_.reset();
  }
  const milliseconds bake(strategy.bake_ms());
  if (baked_ < bake) {
    if (baked_ - milliseconds(scene.record.baked_ms()) >=
        std::max<base::Duration>(bake / 10, std::chrono::minutes(1)))
      step->set_baked_ms(baked_ / milliseconds(1));
    return "";
  }
  baked_ = bake;
  done_at_ = done_at_.value_or(now_);
  // A canary that is frozen, or whose host is gone, is still listed for a while.
  for (const Canary& canary : scene.canaries) {
    if (canary.state() == Canary::STOPPED) continue;
    const Signs& signs = signs_.at(canary.id());
    if (signs.heard_at > *done_at_ && signs.tried_ms >= std::max<int64_t>(bake.count(), 2))
      continue;
    return now_ < signs.heard_at + 3 * kGapMax ? "" : canary.name() + " gives no sign of health";
  }
  if (scene.rollout().stage() + 1 == strategy.stages_size()) {
    lack = audience_.LackOf(untried);
    if (!lack.empty()) return lack + ". Promote the rollout, or abort it and use larger stages";
    // Only then is it known whether that program can try the change.
    if (const Audience::Report* const young = FindStarting(scene.audience, scene.living))
      return young->name() + " is still starting";
    // An application notices a member that hangs only by its timeouts.
    if (now_ < fault_at_ + (scene.lacks_member ? common::Verdicts::kTimeToReturn
                                               : common::Verdicts::kTimeToMove))
      return kMayMove;
  }
  step->set_pass(true);
  return "";
}

std::optional<RolloutDriver::Step> RolloutDriver::Look(
    const store::ProposalRecord& record, const store::Canaries& taken,
    const datum::applications::ListResponse& listing, base::Duration elapsed) {
  elapsed = std::min(elapsed, kGapMax);
  now_ += elapsed;
  Scene scene = {record};
  const datum::policy::Rollout& rollout = scene.rollout();
  if (std::exchange(stage_, rollout.stage()) != rollout.stage() || !store::HasChosen(rollout)) {
    baked_ = milliseconds(record.baked_ms());
    baked_at_ = base::Duration::min();
  }
  Step step;
  step.set_id(record.proposal().id());
  step.set_edition(record.edition());
  SortOut(listing, &scene);
  CallRoll(&scene, &step);

  std::string waiting = DoubtAbout(scene.canaries, rollout.strategy());
  if (scene.is_cut && !store::HasPassedAll(rollout))
    waiting =
        "a member has more readers of these keys than it can list. Promote or abort the rollout";
  if (rollout.is_paused())
    waiting = rollout.was_restored() ? "the cluster was restored. Resume or abort the rollout"
                                     : "it is paused";
  if (waiting.empty() && step.move_case() == Step::MOVE_NOT_SET) {
    if (store::HasPassedAll(rollout)) {
      step.set_write(true);
    } else {
      waiting =
          store::HasChosen(rollout) ? Bake(scene, elapsed, &step) : Choose(scene, taken, &step);
    }
  }

  progress_.set_stage(rollout.stage());
  progress_.set_waiting(base::AsUtf8(waiting));
  progress_.set_baked_ms(baked_ / milliseconds(1));
  progress_.set_applications(static_cast<int>(scene.audience.size()));
  std::ranges::stable_sort(scene.canaries, {}, &Canary::state);
  scene.canaries.resize(std::min(scene.canaries.size(), kCanariesShown));
  progress_.mutable_canaries()->Assign(scene.canaries.begin(), scene.canaries.end());
  if (step.move_case() == Step::MOVE_NOT_SET) return std::nullopt;
  return step;
}

}  // namespace server
