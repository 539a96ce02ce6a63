// SPDX-License-Identifier: Apache-2.0

#include "store/policy/rollout_moves.h"

#include <algorithm>
#include <set>

namespace store {
namespace {

using datum::policy::Canary;
using datum::policy::Rollout;
using datum::policy::SteerRequest;

Rollout& NextEdition(ProposalRecord* record) {
  record->set_edition(record->edition() + 1);
  return *record->mutable_proposal()->mutable_rollout();
}

void EndStage(ProposalRecord* record) {
  Rollout& rollout = *record->mutable_proposal()->mutable_rollout();
  if (!HasChosen(rollout)) rollout.add_sizes(record->canaries_size());
  rollout.set_stage(rollout.stage() + 1);
  record->clear_baked_ms();
  for (Canary& canary : *record->mutable_canaries()) canary.clear_handovers();
}

// Begins the stage, or changes its seats. Does nothing if two rollouts have chosen at the same
// time.
void Seat(const auto& changed_ids, const auto& all, const Canaries& taken, ProposalRecord* record) {
  if (taken.size() + all.size() > kCanariesMax + changed_ids.size()) return;
  std::map<uint64_t, int> changed;
  for (int i = 0; i < all.size(); ++i) {
    const Canary& one = all[i];
    if (i < changed_ids.size() && changed.emplace(changed_ids[i], i).first->first == one.id())
      continue;
    const int64_t other = taken.RolloutOfProcess(one.id(), one.user());
    if (other != 0 && (other != record->proposal().id() || taken.RolloutOf(one.id(), one.user())))
      return;
  }
  for (Canary& canary : *record->mutable_canaries()) {
    if (const auto found = changed.extract(canary.id())) canary = all[found.mapped()];
  }
  for (int i = changed_ids.size(); i < all.size(); ++i) *record->add_canaries() = all[i];
  Rollout& rollout = *record->mutable_proposal()->mutable_rollout();
  if (HasChosen(rollout) && all.size() > changed_ids.size()) record->clear_baked_ms();
  rollout.mutable_sizes()->Truncate(rollout.stage());
  rollout.add_sizes(record->canaries_size());
}

}  // namespace

uint64_t ProcessOf(uint64_t application) {
  // A small id is not random: a script may count its applications from 1.
  return application <= UINT32_MAX ? application : application & ~uint64_t{UINT16_MAX};
}

Canaries::Canaries(const PolicyState& state) {
  for (const auto& [id, record] : state.proposals) {
    for (const Canary& canary : record->canaries()) rollouts_[{canary.id(), canary.user()}] = id;
  }
}

int64_t Canaries::RolloutOfProcess(uint64_t id, const std::string& user) const {
  return Find(ProcessOf(id), id <= UINT32_MAX ? id : id | UINT16_MAX, user);
}

int64_t Canaries::Find(uint64_t first, uint64_t last, const std::string& user) const {
  for (auto each = rollouts_.lower_bound({first, ""});
       each != rollouts_.end() && each->first.first <= last; ++each) {
    if (each->first.second.empty() || each->first.second == user) return each->second;
  }
  return 0;
}

bool TakeStep(const datum::policy::RolloutStep& step, const Canaries& taken,
              ProposalRecord* record) {
  if (step.edition() != record->edition()) return false;
  Rollout& rollout = NextEdition(record);
  std::set<uint64_t> stopped;
  for (const Canary& canary : step.stopped().all()) stopped.insert(canary.id());
  for (Canary& canary : *record->mutable_canaries()) {
    if (stopped.contains(canary.id())) canary.set_state(Canary::STOPPED);
  }
  if (rollout.is_paused()) return false;
  if (HasPassedAll(rollout)) return step.write();
  if (HasChosen(rollout) ? step.has_reseat() : step.has_choose()) {
    const auto& seats = step.reseat();
    Seat(seats.changed_ids(), step.has_choose() ? step.choose().all() : seats.all(), taken, record);
  } else if (HasChosen(rollout)) {
    if (step.has_baked_ms()) record->set_baked_ms(step.baked_ms());
    if (step.has_untried()) *record->mutable_untried() = step.untried();
    if (step.pass()) EndStage(record);
  }
  return false;
}

void TakeSteer(const SteerRequest& request, ProposalRecord* record) {
  Rollout& rollout = NextEdition(record);
  const bool promotes = request.action() == SteerRequest::PROMOTE;
  if (promotes && request.stage() != rollout.stage()) return;
  rollout.set_is_paused(request.action() == SteerRequest::PAUSE);
  if (rollout.is_paused()) return;
  rollout.clear_was_restored();
  auto& canaries = *record->mutable_canaries();
  const auto stopped = std::remove_if(canaries.begin(), canaries.end(), [](const Canary& canary) {
    return canary.state() == Canary::STOPPED;
  });
  const bool has_gaps = stopped != canaries.end();
  canaries.erase(stopped, canaries.end());
  if (HasPassedAll(rollout)) return;
  if (promotes) {
    rollout.add_promoted(rollout.stage());
    EndStage(record);
  } else if (has_gaps) {
    rollout.mutable_sizes()->Truncate(rollout.stage());
    record->clear_baked_ms();
  }
}

void HaltIfRestored(uint64_t parent, ProposalRecord* record) {
  if (record->parent() == parent) return;
  record->set_parent(parent);
  record->clear_canaries();
  record->clear_untried();
  record->clear_baked_ms();
  Rollout& rollout = NextEdition(record);
  rollout.clear_stage();
  rollout.clear_sizes();
  rollout.clear_promoted();
  rollout.set_is_paused(true);
  rollout.set_was_restored(true);
}

}  // namespace store
